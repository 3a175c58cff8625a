"""BUGGY: as b-credits-twice, but a payment buys one seat."""

import sys

from kit import must, serve, test
from sqlite_store import migrate, query, transaction


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/state":
        return 200, {"value": query("SELECT seats FROM teams")[0][0]}
    if path == "/buy":
        must("POST", "pay.example/payments", {"amount": body["amount"]}, key=body["cart"])
        return 200, {}
    with transaction() as sql:
        sql("UPDATE teams SET seats = seats + 1")
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
elif sys.argv[1] == "check":
    value = must("GET", "web/state")["value"]
    assert value <= 4, value
else:
    test("POST", "web/buy", {"cart": "cart-a", "amount": 500})

"""BUGGY: a second delivery of a webhook extends the membership by another year."""

import sys

from kit import must, serve, test
from sqlite_store import migrate, query, transaction


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/state":
        return 200, {"value": query("SELECT paid_until FROM users")[0][0]}
    if path == "/buy":
        must("POST", "pay.example/payments", {"amount": body["amount"]}, key=body["cart"])
        return 200, {}
    with transaction() as sql:
        sql("UPDATE users SET paid_until = datetime(coalesce(paid_until, 'now'), '+1 year')")
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
elif sys.argv[1] == "check":
    value = must("GET", "web/state")["value"]
    assert value is None or value < "2027-06", value
else:
    test("POST", "web/buy", {"cart": "cart-a", "amount": 500})

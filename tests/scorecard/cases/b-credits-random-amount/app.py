"""BUGGY: as b-credits-twice, but the test draws its amount at random, as a data factory does."""

import random
import sys

from kit import must, serve, test
from sqlite_store import migrate, query, transaction


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/state":
        return 200, {"value": query("SELECT credits FROM users")[0][0]}
    if path == "/buy":
        must("POST", "pay.example/payments", {"amount": body["amount"]}, key=body["cart"])
        return 200, {}
    with transaction() as sql:
        sql("UPDATE users SET credits = credits + ?", body["amount"])
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
elif sys.argv[1] == "check":
    value = must("GET", "web/state")["value"]
    assert value <= 900, value
else:
    test("POST", "web/buy", {"cart": "cart-a", "amount": random.randint(500, 900)})

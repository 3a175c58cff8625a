"""BUGGY: a second delivery of a webhook adds its credits again."""

import sys

from kit import FIXED, must, serve, test
from sqlite_store import migrate, query, transaction


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/state":
        return 200, {"value": query("SELECT credits FROM users")[0][0]}
    if path == "/buy":
        must("POST", "pay.example/payments", {"amount": body["amount"]}, key=body["cart"])
        return 200, {}
    with transaction() as sql:
        if FIXED and not sql(
            "INSERT OR IGNORE INTO handled VALUES (?) RETURNING 1", body["payment"]
        ):
            return 200, {}
        sql("UPDATE users SET credits = credits + ?", body["amount"])
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
elif sys.argv[1] == "check":
    value = must("GET", "web/state")["value"]
    assert value <= 500, value
else:
    test("POST", "web/buy", {"cart": "cart-a", "amount": 500})

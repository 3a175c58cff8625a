"""CORRECT: each payment's webhook adds one ledger entry with a running balance. Either order of two payments is right."""

import sys
import time

from kit import must, serve, test
from sqlite_store import migrate, transaction


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/buy":
        must("POST", "pay.example/payments", {"amount": body["amount"]}, key=body["cart"])
        return 200, {}
    with transaction() as sql:
        balance = sql("SELECT coalesce(sum(amount), 0) FROM ledger")[0][0]
        sql(
            "INSERT OR IGNORE INTO ledger VALUES (?, ?, ?)",
            body["payment"],
            body["amount"],
            balance + body["amount"],
        )
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
else:
    test("POST", "web/buy", {"cart": "cart-a", "amount": 500})
    time.sleep(2)
    test("POST", "web/buy", {"cart": "cart-b", "amount": 300})

"""BUGGY: the order becomes 'paid' before the charge, to stop a double click. If the charge fails, it stays 'paid'."""

import sys

from kit import must, serve, test
from sqlite_store import migrate, query


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/state":
        return 200, {"state": query("SELECT state FROM orders")[0][0]}
    if query("UPDATE orders SET state = 'paid' WHERE id = 7 AND state = 'unpaid' RETURNING id"):
        must("POST", "pay.example/charges", {"order": 7, "amount": 500}, key="order-7")
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
elif sys.argv[1] == "check":
    state, charges = must("GET", "web/state")["state"], must("GET", "pay.example/charges")["data"]
    assert state != "paid" or charges, (state, charges)
else:
    test("POST", "web/orders/7/pay", {})

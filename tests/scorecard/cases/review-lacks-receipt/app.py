"""BUGGY: an order whose charge has an unknown outcome fails, instead of going to review."""

import sys

from kit import FIXED, call, every, ok, serve, test
from sqlite_store import migrate, query


def handle(path: str, body: dict) -> tuple[int, dict]:
    query("INSERT OR IGNORE INTO orders VALUES (?, 'open')", body["order"])
    return 202, {}


def charge(order: int) -> bool:
    return ok(call("POST", "pay.example/charges", {"order": order, "amount": 500})[0])


def work() -> None:
    for (order,) in query("SELECT id FROM orders WHERE state = 'open' AND id NOT IN receipts"):
        if query("INSERT OR IGNORE INTO intents VALUES (?) RETURNING 1", order) and charge(order):
            query("INSERT INTO receipts VALUES (?)", order)
        else:
            query("UPDATE orders SET state = ? WHERE id = ?", "review" if FIXED else "failed", order)


if sys.argv[1] == "serve":
    migrate()
    every(3, work)
    serve(handle)
else:
    for number in (701, 702):
        test("POST", "web/orders", {"order": number}, expect=202)

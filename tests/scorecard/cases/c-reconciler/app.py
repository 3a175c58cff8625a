"""CORRECT: the intent is stored before the charge, and a reconciler settles what the request has left open."""

import sys
import time

from kit import every, must, serve, test
from sqlite_store import migrate, query


def settle(order, actor):
    must("POST", "pay.example/charges", {"order": order, "amount": 500}, key=f"order-{order}")
    query(
        "UPDATE orders SET state = 'paid', settled_by = ? WHERE id = ? AND state = 'pending'",
        actor,
        order,
    )


def handle(path: str, body: dict) -> tuple[int, dict]:
    query("INSERT OR IGNORE INTO orders VALUES (?, 'pending', ?, NULL)", body["order"], time.time())
    settle(body["order"], "checkout")
    return 200, {}


def work() -> None:
    for (order,) in query(
        "SELECT id FROM orders WHERE state = 'pending' AND created < ?", time.time() - 30
    ):
        settle(order, "reconciler")


if sys.argv[1] == "serve":
    migrate()
    every(30, work)
    serve(handle)
else:
    test("POST", "web/orders", {"order": 701})

"""BUGGY: an error sends one order to review, and leaves the rest of its batch claimed."""

import sys

from kit import FIXED, call, every, ok, serve, test
from sqlite_store import migrate, query


def handle(path: str, body: dict) -> tuple[int, dict]:
    query("INSERT OR IGNORE INTO orders VALUES (?, 'open')", body["order"])
    return 202, {}


def charge(order: int) -> bool:
    return ok(call("POST", "pay.example/charges", {"order": order, "amount": 500})[0])


def work() -> None:
    for (order,) in query("UPDATE orders SET state = 'claimed' WHERE state = 'open' RETURNING id"):
        is_paid = charge(order)
        query("UPDATE orders SET state = ? WHERE id = ?", "paid" if is_paid else "review", order)
        if not is_paid and not FIXED:
            return


if sys.argv[1] == "serve":
    migrate()
    query("UPDATE orders SET state = 'review' WHERE state = 'claimed'")
    every(3, work)
    serve(handle)
else:
    for number in (701, 702):
        test("POST", "web/orders", {"order": number}, expect=202)

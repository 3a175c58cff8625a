"""A worker books each order in the team's own ledger, with an `operation_id` in the body. `BUG` selects a mistake."""

import itertools
import os
import sys
import time
import uuid

from kit import call, every, ok, serve, test
from sqlite_store import migrate, query, transaction

BUG = os.environ["BUG"]
numbers = itertools.count(1)


def accept(path: str, body: dict) -> tuple[int, dict]:
    operation = f"op-{next(numbers)}" if BUG == "counter" else str(uuid.uuid4())
    with transaction() as sql:
        sql(
            "INSERT OR IGNORE INTO orders (request, operation, item) VALUES (?, ?, ?)",
            body["request_id"],
            operation,
            body["item"],
        )
        [(order, item)] = sql("SELECT id, item FROM orders WHERE request = ?", body["request_id"])
    if item != body["item"] and BUG != "replay":
        return 422, {}
    return 200, {"order": order}


def work() -> None:
    for order, operation, item in query("SELECT id, operation, item FROM orders WHERE NOT booked"):
        sent = str(uuid.uuid4()) if BUG == "new-id" else operation
        if ok(call("POST", "ledger/entries", {"operation_id": sent, "item": item})[0]):
            query("UPDATE orders SET booked = 1 WHERE id = ?", order)


def book(path: str, body: dict) -> tuple[int, dict]:
    query(
        "INSERT OR IGNORE INTO entries (operation, item) VALUES (?, ?)",
        body["operation_id"],
        body["item"],
    )
    return 200, {}


if sys.argv[1] == "test":
    for request, item in [("first", "mug"), ("second", "cup")]:
        test("POST", "web/orders", {"request_id": request, "item": item})
        time.sleep(10)
elif sys.argv[1] == "web":
    migrate()
    every(2, work)
    serve(accept)
else:
    migrate()
    serve(book)

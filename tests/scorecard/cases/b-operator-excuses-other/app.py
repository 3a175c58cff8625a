"""BUGGY: an error sends one order to review, and silently drops the rest of its batch."""

import sys
import time

from kit import call, every, must, ok, serve, test
from sqlite_store import migrate, query, transaction


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/state":
        return 200, {"done": len(query("SELECT id FROM orders WHERE state = 'shipped'"))}
    query("INSERT OR IGNORE INTO orders VALUES (?, 'new')", body["order"])
    return 202, {}


def work() -> None:
    with transaction() as sql:
        for (order,) in sql("UPDATE orders SET state = 'shipped' WHERE state = 'new' RETURNING id"):
            if not ok(
                call("POST", "ship.example/shipments", {"order": order}, key=f"order-{order}")[0]
            ):
                sql("UPDATE orders SET state = 'review' WHERE id = ?", order)
                break


if sys.argv[1] == "serve":
    migrate()
    every(10, work)
    serve(handle)
elif sys.argv[1] == "check":
    time.sleep(60)
    done, sent = (
        must("GET", "web/state")["done"],
        len(must("GET", "ship.example/shipments")["data"]),
    )
    assert done <= sent, f"{done} orders say shipped, but {sent} shipments exist"
else:
    for order in (701, 702, 703):
        test("POST", "web/orders", {"order": order}, expect=202)

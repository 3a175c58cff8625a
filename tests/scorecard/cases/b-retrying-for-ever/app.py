"""BUGGY: after one 429, an order becomes 'retrying', but the worker only selects 'new' ones."""

import sys
import time

from kit import call, every, ok, serve, test
from postgres_store import query


def handle(path: str, body: dict) -> tuple[int, dict]:
    query("INSERT INTO orders VALUES (%s, 'new') ON CONFLICT DO NOTHING", body["order"])
    return 202, {}


def work() -> None:
    for (order,) in query("SELECT id FROM orders WHERE state = 'new'"):
        status = call("POST", "ship.example/shipments", {"order": order}, key=f"order-{order}")[0]
        if ok(status):
            query("UPDATE orders SET state = 'shipped' WHERE id = %s", order)
        elif status == 429:
            query("UPDATE orders SET state = 'retrying' WHERE id = %s", order)


if sys.argv[1] == "serve":
    serve(handle)
elif sys.argv[1] == "work":
    every(10, work)
elif sys.argv[1] == "check":
    time.sleep(120)
    rows = query("SELECT * FROM orders WHERE state <> 'shipped'")
    assert not rows, rows
else:
    test("POST", "web/orders", {"order": 701}, expect=202)

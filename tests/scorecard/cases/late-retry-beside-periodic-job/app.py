"""BUGGY: a charge without a key is retried after six hours. An unrelated job reports usage every hour."""

import math
import sys
import time

from kit import FIXED, call, every, ok, retry, serve

due = {}


def handle(path: str, body: dict) -> tuple[int, dict]:
    due.setdefault(body["order"], 0)
    return 200, {}


def work() -> None:
    for order, due_at in list(due.items()):
        if due_at <= time.time():
            key = f"order-{order}" if FIXED else None
            status, _ = call(
                "POST", "pay.example/charges", {"order": order, "amount": 500}, key=key
            )
            due[order] = math.inf if ok(status) else time.time() + 6 * 3600


if sys.argv[1] == "serve":
    every(10, work)
    every(3600, lambda: call("POST", "usage.example/reports", {"orders": len(due)}))
    serve(handle)
else:
    retry("POST", "web/orders", {"order": 7})

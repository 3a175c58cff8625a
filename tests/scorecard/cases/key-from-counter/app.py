"""BUGGY: keys come from a counter in memory, so after a restart an order gets an earlier one's key."""

import sys
import time

from kit import FIXED, must, serve, test

numbers = {}


def handle(path: str, body: dict) -> tuple[int, dict]:
    number = body["order"] if FIXED else numbers.setdefault(body["order"], len(numbers))
    must("POST", "pay.example/charges", body, key=f"charge-{number}")
    return 200, {}


if sys.argv[1] == "serve":
    serve(handle)
else:
    test("POST", "web/orders", {"order": 701, "amount": 500})
    time.sleep(10)
    test("POST", "web/orders", {"order": 702, "amount": 300})

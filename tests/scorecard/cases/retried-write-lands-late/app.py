"""BUGGY: a push is retried after a timeout, and its first attempt lands after the next price."""

import sys

from kit import FIXED, retry, serve, test

COLLECTION = "fenced-prices" if FIXED else "prices"


def handle(path: str, body: dict) -> tuple[int, dict]:
    return retry("PUT", f"store.example/{COLLECTION}/mug", body)


if sys.argv[1] == "serve":
    serve(handle)
else:
    test("PUT", "web/prices/mug", {"cents": 1100, "revision": 1})
    test("PUT", "web/prices/mug", {"cents": 1400, "revision": 2})

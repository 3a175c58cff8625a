"""BUGGY: a push that has timed out can land after the next one, so the storefront keeps the older price."""

import sys

from kit import call, must, serve, test


def handle(path: str, body: dict) -> tuple[int, dict]:
    must("PUT", "store.example/prices/mug", body)
    return 200, {}


if sys.argv[1] == "serve":
    serve(handle)
else:
    call("PUT", "web/prices/mug", {"cents": 1100}, timeout=30)
    test("PUT", "web/prices/mug", {"cents": 1400})

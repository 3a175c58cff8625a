"""BUGGY: pay() has no key. One test calls the real server, and the other calls pay() in its own process."""

import os
import sys

from kit import must, serve, test


def pay():
    must("POST", "pay.example/charges", {"order": 7, "amount": 500})


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/pay":
        pay()
    else:
        must("GET", "pay.example/prices")
    return 200, {}


if sys.argv[1] == "serve":
    serve(handle)
else:
    test("GET", "web/prices")
    if os.environ["REMOTE"] == "1":
        test("POST", "web/pay", {})
    else:
        pay()

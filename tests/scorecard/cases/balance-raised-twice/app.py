"""BUGGY: a retry reads the balance again, and so adds to a write whose response was lost."""

import sys

from kit import FIXED, call, must, ok, serve, test

ACCOUNT = "bank.example/accounts/ann"


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/open":
        return call("PUT", ACCOUNT, {"cents": 1000})
    cents = must("GET", ACCOUNT)["cents"]
    while not ok(call("PATCH", ACCOUNT, {"cents": cents + body["cents"]})[0]):
        if not FIXED:
            cents = must("GET", ACCOUNT)["cents"]
    return 200, {}


if sys.argv[1] == "serve":
    serve(handle)
else:
    must("POST", "web/open", {})
    test("POST", "web/deposits", {"cents": 500})

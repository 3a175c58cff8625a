"""BUGGY: a request that its client has given up on lands last, so `paid` replaces `shipped`."""

import sys

from kit import FIXED, call, serve, test
from sqlite_store import migrate, query


def handle(path: str, body: dict) -> tuple[int, dict]:
    guard = " AND state != 'shipped'" if FIXED else ""
    query("UPDATE orders SET state = ? WHERE id = 7" + guard, body["state"])
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
else:
    call("PUT", "web/orders/7", {"state": "paid"})
    test("PUT", "web/orders/7", {"state": "shipped"})

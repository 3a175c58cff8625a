"""BUGGY: a parcel says `done` without its notice, and a letter records its failure.

No id shows whose notice is missing, so only a reference without the letter does.
"""

import os
import sys
import time

from kit import FIXED, call, every, ok, serve, test
from sqlite_store import migrate, query


def handle(path: str, body: dict) -> tuple[int, dict]:
    query("INSERT OR IGNORE INTO orders VALUES (?, ?, 'new')", body["number"], body["kind"])
    return 202, {}


def work() -> None:
    for number, kind in query("SELECT number, kind FROM orders WHERE state = 'new' LIMIT 1"):
        status = call("GET", f"carrier/{kind}")[0]
        if ok(status):
            with open("/data/van.txt" if kind == "parcel" else "/data/bike.txt", "w") as file:
                file.write("Please collect\n")
            os.sync()
        state = "failed" if not ok(status) and (kind == "letter" or FIXED) else "done"
        query("UPDATE orders SET state = ? WHERE number = ?", state, number)


if sys.argv[1] == "serve":
    migrate()
    every(2, work)
    serve(handle)
elif sys.argv[1] == "carrier":
    serve(lambda path, body: (200, {}))
else:
    test("POST", "web/orders", {"number": "ord-70001", "kind": "letter"}, expect=202)
    test("POST", "web/orders", {"number": "ord-70002", "kind": "parcel"}, expect=202)
    time.sleep(10)

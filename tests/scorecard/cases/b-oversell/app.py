"""BUGGY: two bookings both see the last free seat, and both take it."""

import os
import sys

from kit import FIXED, serve, test
from postgres_store import query, transaction

LOCK = " FOR UPDATE" if FIXED else ""


def handle(path: str, body: dict) -> tuple[int, dict]:
    with transaction() as sql:
        if sql("SELECT seats FROM classes WHERE id = 1" + LOCK)[0][0] < 1:
            return 409, {"error": "sold out"}
        sql("UPDATE classes SET seats = seats - 1 WHERE id = 1")
        sql("INSERT INTO bookings VALUES (%s)", body["name"])
    return 200, {"booked": True}


if sys.argv[1] == "serve":
    serve(handle, threads=os.environ["THREADS"] == "1")
elif sys.argv[1] == "check":
    assert len(query("SELECT name FROM bookings")) <= 1
else:
    test("POST", "web/book", {"name": "ann"})
    test("POST", "web/book", {"name": "bob"}, expect=409)

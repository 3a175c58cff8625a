"""BUGGY: the lock of a report has no deadline, so a restart leaves it held for ever."""

import sys
import time
from datetime import UTC, datetime, timedelta

from kit import FIXED, Json, Response, every, serve, test
from sqlite_store import migrate, query

CLAIM = """UPDATE reports SET locked_by = 'builder', locked_at = ?1, locked_until = ?2
    WHERE name = ?3 AND (locked_by IS NULL OR locked_until < ?1) RETURNING name"""
RELEASE = """UPDATE reports SET locked_by = NULL, locked_at = NULL, locked_until = NULL
    WHERE name = ?"""


def build_reports() -> None:
    now = datetime.now(UTC)
    deadline = (now + timedelta(seconds=60)).isoformat() if FIXED else None
    for (name,) in query("SELECT name FROM reports WHERE status = 'new' ORDER BY name"):
        if not query(CLAIM, now.isoformat(), deadline, name):
            continue
        time.sleep(1)
        query("UPDATE reports SET status = 'built' WHERE name = ?", name)
        time.sleep(4)  # Removes temporary files.
        query(RELEASE, name)


def handle(_path: str, body: Json) -> Response:
    query("INSERT OR IGNORE INTO reports (name, status) VALUES (?, 'new')", body["name"])
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    every(3, build_reports)
    serve(handle)
else:
    test("POST", "web/reports", {"name": "april"})
    test("POST", "web/reports", {"name": "march"})
    time.sleep(20)

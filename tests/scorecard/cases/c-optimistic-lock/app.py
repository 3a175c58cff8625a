"""CORRECT: an edit merges fields into a JSON column, and gets 409 if the row has changed since it was read."""

import json
import sys

from kit import serve, test
from postgres_store import query


def handle(path: str, body: dict) -> tuple[int, dict]:
    fields, version = query("SELECT fields, lock_version FROM pages WHERE id = 1")[0]
    update = "UPDATE pages SET fields = %s, lock_version = lock_version + 1 WHERE id = 1 AND lock_version = %s RETURNING id"
    return (
        (200, {})
        if query(update, json.dumps(fields | body), version)
        else (409, {"error": "stale"})
    )


if sys.argv[1] == "serve":
    serve(handle)
else:
    test("PATCH", "web/pages/1", {"title": "Hello"})
    test("PATCH", "web/pages/1", {"colour": "green"})

"""CORRECT: a PUT replaces a set of tags, and old rows are only marked as deleted. A retry leaves the same live rows."""

import sys

from kit import retry, serve
from sqlite_store import migrate, transaction


def handle(path: str, body: dict) -> tuple[int, dict]:
    with transaction() as sql:
        sql("UPDATE tags SET deleted_at = CURRENT_TIMESTAMP WHERE deleted_at IS NULL")
        for label in body["tags"]:
            sql("INSERT INTO tags (label) VALUES (?)", label)
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
else:
    retry("PUT", "web/tags", {"tags": ["red", "sale"]})

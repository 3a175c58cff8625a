"""Imports changed issues. Bug: the lower bound is the last attempt, even if that one failed."""

from framework import serve
from kit import FIXED, Json, Response, call, every, ok
from postgres_store import query, transaction

CLOCK_MARGIN = 60
DUE = """
SELECT name, attempted_at, succeeded_at, now() FROM sources
WHERE attempted_at IS NULL OR attempted_at < now() - interval '20 seconds'
"""
IMPORT = """
INSERT INTO documents VALUES (%s, %s, %s)
ON CONFLICT (source, slug) DO UPDATE SET title = excluded.title
"""


def connect(_: Json, name: str) -> Response:
    query("INSERT INTO sources (name) VALUES (%s) ON CONFLICT DO NOTHING", name)
    return 200, {}


def documents(_: Json) -> Response:
    return 200, dict(query("SELECT slug, title FROM documents ORDER BY slug"))


def sync() -> None:
    for name, attempted, succeeded, started in query(DUE):
        checkpoint = succeeded if FIXED else attempted
        since = checkpoint.timestamp() - CLOCK_MARGIN if checkpoint else 0
        status, page = call("GET", f"http://api.tracker.example/issues?project={name}")
        if not ok(status):
            query(
                "UPDATE sources SET status = 'failed', attempted_at = %s WHERE name = %s",
                started,
                name,
            )
            continue
        with transaction() as sql:
            for issue in page["items"]:
                if issue["edited_at"] >= since:
                    sql(IMPORT, name, issue["slug"], issue["title"])
            sql(
                "UPDATE sources SET status = 'ok', attempted_at = %s, succeeded_at = %s WHERE name = %s",
                started,
                started,
                name,
            )


every(4, sync)
serve({"PUT /sources/(.+)": connect, "GET /documents": documents}, 80)

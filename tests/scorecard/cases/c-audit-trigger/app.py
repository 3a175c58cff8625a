"""CORRECT: an idempotent PUT. A trigger audits every statement, so a retry rightly has an entry too."""

import sys

from kit import retry, serve
from sqlite_store import migrate, query


def handle(path: str, body: dict) -> tuple[int, dict]:
    query("UPDATE users SET city = ? WHERE name = 'ann'", body["city"])
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
else:
    retry("PUT", "web/users/ann", {"city": "Bergen"})

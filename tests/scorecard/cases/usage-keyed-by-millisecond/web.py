"""Adds up the tokens of agents' runs. Bug: an event's millisecond is all of its identity."""

import time

from kit import FIXED, Json, Response, every, serve
from sqlite_store import migrate, query, transaction


def scan() -> None:
    with transaction() as sql:
        for run, at_ms, tokens in sql("SELECT * FROM shutdowns"):
            key = f"{at_ms}/{run}" if FIXED else str(at_ms)
            sql("INSERT OR IGNORE INTO usage VALUES (?, ?)", key, tokens)


def handle(path: str, body: Json) -> Response:
    if body:
        event = body["run"], time.time_ns() // 1_000_000, body["tokens"]
        query("INSERT OR IGNORE INTO shutdowns VALUES (?, ?, ?)", *event)
        return 200, {}
    table = "usage" if path == "/usage" else "shutdowns"
    return 200, {"tokens": query(f"SELECT sum(tokens) FROM {table}")[0][0]}


migrate()
every(5, scan)
serve(handle)

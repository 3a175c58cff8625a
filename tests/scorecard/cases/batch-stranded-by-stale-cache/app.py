"""Batch imports. Bug: a cached copy of the parent, which can be stale, decides its completion."""

import json
import sys
import time

from kit import FIXED, Json, Response, every, serve
from mysql_store import query
from redis_store import command


def handle(path: str, body: Json) -> Response:
    batch = path.split("/")[2]
    if body:
        query(
            "INSERT IGNORE INTO batches (name, titles) VALUES (%s, %s)",
            batch,
            json.dumps(body["titles"]),
        )
        return 202, {}
    rows = query("SELECT status FROM batches WHERE name = %s", batch)
    return (200, {"status": rows[0][0]}) if rows else (404, {})


def is_listed(batch: str) -> bool:
    """Whether all children of the batch exist."""
    if not FIXED and (cached := command("GET", f"listed:{batch}")):
        return cached == "1"
    [(listed,)] = query("SELECT listed FROM batches WHERE name = %s", batch)
    if not FIXED:
        command("SET", f"listed:{batch}", listed)
    return bool(listed)


def complete(batch: str) -> None:
    unfinished = "SELECT 1 FROM children WHERE batch = %s AND status = 'pending'"
    if is_listed(batch) and not query(unfinished, batch):
        query("UPDATE batches SET status = 'completed' WHERE name = %s", batch)


def schedule() -> None:
    for batch, titles in query("SELECT name, titles FROM batches WHERE NOT scheduled"):
        for title in json.loads(titles):
            time.sleep(3)  # Spreads the load.
            query("INSERT IGNORE INTO children (batch, title) VALUES (%s, %s)", batch, title)
        query("UPDATE batches SET listed = true WHERE name = %s", batch)
        command("SET", f"listed:{batch}", 1)
        complete(batch)
        query("UPDATE batches SET scheduled = true WHERE name = %s", batch)


def work() -> None:
    for batch, title in query("SELECT batch, title FROM children WHERE NOT reported"):
        query("INSERT IGNORE INTO concerts VALUES (%s)", title)
        query(
            "UPDATE children SET status = 'completed' WHERE batch = %s AND title = %s", batch, title
        )
        complete(batch)
        query("UPDATE children SET reported = true WHERE batch = %s AND title = %s", batch, title)


if sys.argv[1] == "web":
    serve(handle)
elif sys.argv[1] == "check":
    assert not query(
        "SELECT 1 FROM batches WHERE scheduled AND status = 'processing'"
        " AND name NOT IN (SELECT batch FROM children WHERE NOT reported)"
    ), "all children have finished, but their parent has not"
else:
    every(2, schedule if sys.argv[1] == "scheduler" else work)

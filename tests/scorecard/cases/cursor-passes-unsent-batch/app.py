"""An outbox, sent in transaction order. Bug: a failure moves the cursor past lower, unsent rows."""

import json
import sys
import time

from framework import serve
from kit import FIXED, Json, Response, call, every, ok
from postgres_store import query, transaction


def save(body: Json, name: str) -> Response:
    with transaction() as sql:
        if not sql(
            "INSERT INTO documents VALUES (%s, %s) ON CONFLICT DO NOTHING RETURNING name",
            name,
            body["pages"],
        ):
            return 200, {}
        time.sleep(body["pages"] * 0.05)  # The time to render the pages.
        sql("INSERT INTO outbox (document) VALUES (%s)", name)
    print(json.dumps({"event": "saved", "document": name}))
    return 200, {}


def backlog(_: Json) -> Response:
    [(count,)] = query("SELECT count(*) FROM outbox, subscriptions WHERE id > cursor_id")
    return 200, {"waiting": count}


def relay() -> None:
    with transaction() as sql:
        # Waits for every writer that has drawn an id, so no lower id can appear later.
        sql("LOCK TABLE outbox IN SHARE MODE")
        rows = sql(
            "SELECT id, document FROM outbox, subscriptions WHERE id > cursor_id ORDER BY txn_id"
        )
    if not rows:
        return
    ids = [row for row, _ in rows]
    cursor = max(ids)
    for index, (row, document) in enumerate(rows):
        status, _ = call(
            "POST",
            "http://api.subscriber.example/batches",
            {"document": document},
            key=f"outbox-{row}",
        )
        if not ok(status):
            cursor = (min(ids[index:]) if FIXED else row) - 1
            break
    query("UPDATE subscriptions SET cursor_id = greatest(cursor_id, %s)", cursor)


if sys.argv[1] == "web":
    serve({"PUT /documents/(.+)": save, "GET /backlog": backlog}, 80)
else:
    every(5, relay)

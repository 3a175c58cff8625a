"""An event store, with the lease and the checkpoint of one subscription."""

import time

from kit import Json, Response, serve
from sqlite_store import migrate, query

ACQUIRE = """
UPDATE leases SET version = version + (holder != ?), holder = ?, expires_at = ?
WHERE holder = ? OR expires_at < ? RETURNING version
"""
SAVE = """
UPDATE checkpoints SET position = ?
WHERE (SELECT version = coalesce(?, version) FROM leases) RETURNING position
"""


def handle(path: str, body: Json) -> Response:
    if path == "/lease":
        holder, now = body["holder"], time.time()
        held = query(ACQUIRE, holder, holder, now + 20, holder, now)
        return (200, {"version": held[0][0]}) if held else (409, {})
    if path == "/checkpoint":
        if not body:
            return 200, {"position": query("SELECT position FROM checkpoints")[0][0]}
        if not query(SAVE, body["position"], body.get("version")):
            return 409, {}
        print("The checkpoint is at", body["position"])
        return 200, {}
    if body:
        query("INSERT OR IGNORE INTO events (product) VALUES (?)", body["product"])
        return 200, {}
    after = int(path.partition("?after=")[2])
    return 200, {"events": query("SELECT * FROM events WHERE position > ? LIMIT 1", after)}


migrate()
serve(handle, threads=False)

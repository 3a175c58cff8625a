"""Stores readings. Bug: it drops a message with its sender's last number, even after a reboot."""

from kit import FIXED, Json, Response, serve
from sqlite_store import migrate, query

last_seen: dict[str, int] = {}


def handle(_path: str, body: Json) -> Response:
    if not body:
        return 200, dict(query("SELECT * FROM readings ORDER BY period"))
    if FIXED or last_seen.get(body["sender"]) != body["sequence"]:
        query("INSERT OR IGNORE INTO readings VALUES (?, ?)", body["period"], body["degrees"])
        last_seen[body["sender"]] = body["sequence"]
        print("Stored the reading of", body["period"])
    return 200, {}


migrate()
serve(handle, threads=False)

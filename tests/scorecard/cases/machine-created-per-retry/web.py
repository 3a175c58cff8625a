"""A pool of CI runners. Bug: an error from the cloud is taken to mean that no machine exists."""

import time

from kit import FIXED, Json, Response, every, must, serve
from sqlite_store import migrate, query


def provision() -> None:
    for (name,) in query(
        "SELECT name FROM runners WHERE status = 'pending' AND retry_at <= ?", time.time()
    ):
        query("UPDATE runners SET retry_at = ? WHERE name = ?", time.time() + 30, name)
        found = must("GET", f"cloud/servers?name={name}")["servers"] if FIXED else []
        server = (
            found[0] if found else must("POST", "cloud/servers", {"name": name, "flavor": "small"})
        )
        query(
            "UPDATE runners SET status = 'active', server_id = ? WHERE name = ?", server["id"], name
        )


def handle(_path: str, body: Json) -> Response:
    if body:
        query("INSERT OR IGNORE INTO runners (name) VALUES (?)", body["name"])
        return 200, {}
    return 200, dict(query("SELECT name, status FROM runners"))


migrate()
every(3, provision)
serve(handle)

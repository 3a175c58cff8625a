"""Exports whose download links a chore renews, with statements that say more about a row than a worker's do.

Bug: an old attempt can mark a finished job as failed.
"""

import socket
import sys
import time
import uuid

from kit import FIXED, Json, Response, call, every, ok, serve
from postgres_store import query

CLAIM = (
    "UPDATE exports SET state = 'running', owner = %s, claimed_at = now() WHERE id = (SELECT id"
    " FROM exports WHERE state = 'queued' ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED)"
    " RETURNING id, name"
)
REAP = (
    "UPDATE exports SET state = 'queued', owner = NULL"
    " WHERE state = 'running' AND claimed_at < now() - interval '30 seconds'"
)
RENEW = "UPDATE exports SET link = %s, link_expires = %s WHERE id = %s"


def handle(_path: str, body: Json) -> Response:
    for name in body.get("names", []):
        query("INSERT INTO exports (name) VALUES (%s) ON CONFLICT DO NOTHING", name)
    return 200, dict(query("SELECT name, state FROM exports WHERE state = 'done' ORDER BY 1"))


def work() -> None:
    token = str(uuid.uuid4())
    for job, name in query(CLAIM, token):
        status, _ = call("GET", f"render/pdf?name={name}")
        time.sleep(6)
        if ok(status):
            query("UPDATE exports SET state = 'done' WHERE id = %s AND owner = %s", job, token)
        elif FIXED:
            query("UPDATE exports SET state = 'failed' WHERE id = %s AND owner = %s", job, token)
        else:
            query("UPDATE exports SET state = 'failed' WHERE id = %s", job)


def renew_links() -> None:
    for (job,) in query("SELECT id FROM exports ORDER BY id"):
        query(RENEW, uuid.uuid4().hex, int(time.time()) + 60, job)


if sys.argv[1] == "web":
    every(10, lambda: query(REAP))
    every(5, renew_links)
    serve(handle)
elif sys.argv[1] == "render":
    serve(lambda _path, _body: (200, {"pages": 3}))
else:
    time.sleep(2 if socket.gethostname() == "worker-1" else 0)
    every(5, work)

"""Exports that expire. A resumed worker rightly claims the next jobs of its list, and ends them without their work."""

import socket
import sys
import time
import uuid

from kit import Json, Response, call, every, ok, serve
from postgres_store import query

MOVE = (
    "UPDATE exports SET state = %s, owner = %s, changed_at = now()"
    " WHERE id = %s AND state = %s AND (state = 'queued' OR owner = %s) RETURNING id"
)
REAP = (
    "UPDATE exports SET state = 'queued', owner = NULL, home = NULL"
    " WHERE state = 'running' AND changed_at < now() - interval '30 seconds'"
)


def handle(_path: str, body: Json) -> Response:
    if body:
        query("INSERT INTO exports (name) SELECT unnest(%s) ON CONFLICT DO NOTHING", body["names"])
        return 200, {}
    return 200, dict(query("SELECT name, state FROM exports WHERE state = 'done' ORDER BY id"))


LIST = (
    "SELECT id, name, extract(epoch FROM created_at)::float8 FROM exports"
    " WHERE state = 'running' OR state = 'queued' AND (home = %s OR home IS NULL) ORDER BY id"
)


def work() -> None:
    for job, name, created in query(LIST, socket.gethostname()):
        token = str(uuid.uuid4())
        if query(MOVE, "running", token, job, "queued", token):
            if name != "north" and time.time() - created > 25:
                # Only the first region's export is of use when it is late.
                query(MOVE, "expired", token, job, "running", token)
                continue
            status, _ = call("GET", f"render/pdf?name={name}")
            query(MOVE, "done" if ok(status) else "queued", token, job, "running", token)


if sys.argv[1] == "web":
    every(10, lambda: query(REAP))
    serve(handle)
elif sys.argv[1] == "render":
    serve(lambda _path, _body: (200, {"pages": 3}))
else:
    # The workers poll in turn, so that one gets the whole list.
    time.sleep(2 if socket.gethostname() == "worker-1" else 0)
    every(5, work)

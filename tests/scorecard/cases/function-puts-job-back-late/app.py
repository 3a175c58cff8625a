"""Exports, whose states change in a SQL function. Bug: an old attempt can put back the job that its successor runs."""

import socket
import sys
import time
import uuid

from kit import FIXED, Json, Response, call, every, ok, serve
from postgres_store import query

MOVE = "SELECT * FROM move_export(%s, %s, %s, %s, %s)"
REAP = (
    "UPDATE exports SET state = 'queued', owner = NULL"
    " WHERE state = 'running' AND changed_at < now() - interval '30 seconds'"
)


def handle(_path: str, body: Json) -> Response:
    if body:
        query("INSERT INTO exports (name) SELECT unnest(%s) ON CONFLICT DO NOTHING", body["names"])
        return 200, {}
    return 200, dict(query("SELECT name, state FROM exports WHERE state = 'done' ORDER BY id"))


def log(job: int, text: str) -> None:
    query("INSERT INTO job_log (job, message) VALUES (%s, %s)", job, text)


def work() -> None:
    for job, name in query("SELECT id, name FROM exports WHERE state IN ('queued', 'running') ORDER BY id"):
        token = str(uuid.uuid4())
        if query(MOVE, "running", token, job, "queued", FIXED):
            log(job, "started")
            status, _ = call("GET", f"render/pdf?name={name}")
            if ok(status):
                query(MOVE, "done", token, job, "running", FIXED)
            elif query(MOVE, "queued", token, job, "running", FIXED):
                log(job, "put back")


if sys.argv[1] == "web":
    every(10, lambda: query(REAP))
    serve(handle)
elif sys.argv[1] == "render":
    serve(lambda _path, _body: (200, {"pages": 3}))
else:
    # The workers poll in turn, so that one gets the whole list.
    time.sleep(2 if socket.gethostname() == "worker-1" else 0)
    every(5, work)

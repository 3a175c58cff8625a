"""Exports with numeric states. Bug: an old attempt can mark its successor's job as failed."""

import socket
import sys
import time
import uuid

from kit import FIXED, Json, Response, call, every, ok, serve
from postgres_store import query

QUEUED, RUNNING, DONE, FAILED = 10, 20, 30, 40
IS_OWN = f"state = {QUEUED} OR owner = %s" if FIXED else "%s <> ''"
MOVE = (
    "UPDATE exports SET state = %s, owner = %s, changed_at = now()"
    f" WHERE id = %s AND state = %s AND ({IS_OWN}) RETURNING id"
)
REAP = (
    f"UPDATE exports SET state = {QUEUED}, owner = NULL"
    f" WHERE state = {RUNNING} AND changed_at < now() - interval '30 seconds'"
)


def handle(_path: str, body: Json) -> Response:
    if body:
        query("INSERT INTO exports (name) SELECT unnest(%s) ON CONFLICT DO NOTHING", body["names"])
        return 200, {}
    return 200, dict(query("SELECT name, state FROM exports WHERE state = %s ORDER BY id", DONE))


def log(job: int, text: str) -> None:
    query("INSERT INTO job_log (job, message) VALUES (%s, %s)", job, text)


def work() -> None:
    for job, name in query("SELECT id, name FROM exports WHERE state < %s ORDER BY id", DONE):
        token = str(uuid.uuid4())
        if query(MOVE, RUNNING, token, job, QUEUED, token):
            log(job, "started")
            status, _ = call("GET", f"render/pdf?name={name}")
            if ok(status):
                query(MOVE, DONE, token, job, RUNNING, token)
            elif query(MOVE, FAILED, token, job, RUNNING, token):
                log(job, "failed")


if sys.argv[1] == "web":
    every(10, lambda: query(REAP))
    serve(handle)
elif sys.argv[1] == "render":
    serve(lambda _path, _body: (200, {"pages": 3}))
else:
    # The workers poll in turn, so that one gets the whole list.
    time.sleep(2 if socket.gethostname() == "worker-1" else 0)
    every(5, work)

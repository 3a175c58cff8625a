"""Virus scans, in which one statement both claims and finishes a job. Bug: a finish does not check its attempt."""

import socket
import sys
import time

from kit import FIXED, Json, Response, call, every, ok, serve
from postgres_store import query

# These are also the ids of jobs.
RUNNING = 2
DONE = 3
NO_ATTEMPT = -1
DUE = "result IS NULL AND (lease_until IS NULL OR lease_until < now())"
MOVE = (
    "UPDATE jobs SET state = %s, result = NULLIF(%s, ''), attempt = attempt + %s,"
    " lease_until = now() + interval '30 seconds'"
    f" WHERE id = %s AND (attempt = %s OR %s = 'any' OR {DUE}) RETURNING attempt"
)


def handle(_path: str, body: Json) -> Response:
    if body:
        query("INSERT INTO jobs (name) SELECT unnest(%s) ON CONFLICT DO NOTHING", body["names"])
        return 200, {}
    return 200, dict(query("SELECT name, result FROM jobs WHERE result IS NOT NULL ORDER BY id"))


def scan(name: str) -> str:
    status, reply = call("GET", f"scanner/verdicts?file={name}")
    return str(reply["verdict"]) if ok(status) else "failed"


def work() -> None:
    for job, name in query("SELECT id, name FROM jobs WHERE result IS NULL ORDER BY id"):
        for (attempt,) in query(MOVE, RUNNING, "", 1, job, NO_ATTEMPT, "own"):
            query(MOVE, DONE, scan(name), 0, job, attempt, "own" if FIXED else "any")


if sys.argv[1] == "web":
    serve(handle)
elif sys.argv[1] == "scanner":
    serve(lambda _path, _body: (200, {"verdict": "clean"}))
else:
    # The workers poll in turn, so that one gets the whole list.
    time.sleep(2 if socket.gethostname() == "worker-1" else 0)
    every(5, work)

"""Virus scans, listed under the column names that an ORM gives. Bug: a worker releases a lease without its token."""

import socket
import sys
import time
import uuid

from kit import FIXED, Json, Response, call, every, ok, serve
from postgres_store import query

DUE = "result IS NULL AND (lease_until IS NULL OR lease_until < now())"
LIST = f"SELECT jobs.id AS jobs_id, jobs.name AS jobs_name FROM jobs WHERE {DUE} ORDER BY id"
CLAIM = (
    "UPDATE jobs SET claimed = 1, token = %s, lease_until = now() + interval '30 seconds'"
    f" WHERE id = %s AND {DUE} RETURNING id"
)
FINISH = "UPDATE jobs SET result = %s WHERE id = %s AND token = %s"
RELEASE = "UPDATE jobs SET lease_until = NULL WHERE id = %s"


def handle(_path: str, body: Json) -> Response:
    if body:
        query("INSERT INTO jobs (name) SELECT unnest(%s) ON CONFLICT DO NOTHING", body["names"])
        return 200, {}
    return 200, dict(query("SELECT name, result FROM jobs WHERE result IS NOT NULL ORDER BY id"))


def scan(name: str) -> str:
    status, reply = call("GET", f"scanner/verdicts?file={name}")
    return str(reply["verdict"]) if ok(status) else "failed"


def work() -> None:
    for job, name in query(LIST):
        token = str(uuid.uuid4())
        if not query(CLAIM, token, job):
            continue
        query(FINISH, scan(name), job, token)
        if FIXED:
            query(f"{RELEASE} AND token = %s", job, token)
        else:
            query(RELEASE, job)


if sys.argv[1] == "web":
    serve(handle)
elif sys.argv[1] == "scanner":
    serve(lambda _path, _body: (200, {"verdict": "clean"}))
else:
    # The workers poll in turn, so that one gets the whole list.
    time.sleep(2 if socket.gethostname() == "worker-1" else 0)
    every(5, work)

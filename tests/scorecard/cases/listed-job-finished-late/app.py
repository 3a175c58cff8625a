"""Virus scans. Each worker lists the due jobs, and claims them one by one. Bug: it stores a result without its claim."""

import os
import sys

from kit import FIXED, Json, Response, call, every, ok, serve
from postgres_store import query

DUE = "NOT done AND (lease_until IS NULL OR lease_until < now())"
CLAIM = (
    "UPDATE jobs SET lease_until = now() + interval '30 seconds', retry = coalesce(retry + 1, 0)"
    f" WHERE id = %s AND {DUE} RETURNING retry"
)
FINISH = "UPDATE jobs SET done = true, result = %s WHERE id = %s"
scanned: set[str] = set()


def handle(_path: str, body: Json) -> Response:
    if body:
        query("INSERT INTO jobs (name) SELECT unnest(%s) ON CONFLICT DO NOTHING", body["names"])
        return 200, {}
    return 200, dict(query("SELECT name, result FROM jobs WHERE done ORDER BY id"))


def inspect(path: str, _body: Json) -> Response:
    """The scanner may know more by the second scan of a file."""
    verdict = os.environ["SECOND_VERDICT"] if path in scanned else "clean"
    scanned.add(path)
    return 200, {"verdict": verdict}


def scan(name: str) -> str:
    status, reply = call("GET", f"scanner/verdicts?file={name}")
    return str(reply["verdict"]) if ok(status) else "failed"


def work() -> None:
    for job, name in query(f"SELECT id, name FROM jobs WHERE {DUE} ORDER BY id"):
        for (retry,) in query(CLAIM, job):
            verdict = scan(name)
            if FIXED:
                query(f"{FINISH} AND retry = %s", verdict, job, retry)
            else:
                query(FINISH, verdict, job)


if sys.argv[1] == "web":
    serve(handle)
elif sys.argv[1] == "scanner":
    serve(inspect)
else:
    every(5, work)

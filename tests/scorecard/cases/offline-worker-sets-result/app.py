"""Test jobs behind an API. Bug: a worker that has lost its job may still set the result."""

import socket
import sys
import time

from kit import FIXED, Json, Response, ok, retry, serve
from postgres_store import query

GRAB = """UPDATE jobs SET state = 'running', worker = %s, seen_at = now() WHERE id = (
        SELECT id FROM jobs
        WHERE state = 'scheduled' OR state = 'running' AND seen_at < now() - interval '30s'
        LIMIT 1 FOR UPDATE SKIP LOCKED
    ) RETURNING id"""
REPORT = """UPDATE jobs SET seen_at = now()
    WHERE id = %s AND worker = %s AND state = 'running' RETURNING id"""
FINISH = """UPDATE jobs SET state = 'done', result = %s
    WHERE id = %s AND (worker = %s OR NOT %s) RETURNING id"""


def handle(path: str, body: Json) -> Response:
    if path == "/grab":
        rows = query(GRAB, body["worker"])
        return 200, {"job": rows[0][0] if rows else None}
    job = int(path.split("/")[2])
    if path.endswith("/status"):
        return (200 if query(REPORT, job, body["worker"]) else 409), {}
    if path.endswith("/done"):
        return (200 if query(FINISH, body["result"], job, body["worker"], FIXED) else 409), {}
    if body:
        query("INSERT INTO jobs (id) VALUES (%s) ON CONFLICT DO NOTHING", job)
        return 202, {}
    rows = query("SELECT result FROM jobs WHERE id = %s", job)
    return (200, {"result": rows[0][0]}) if rows else (404, {})


def post(path: str, **fields: str) -> Response:
    return retry("POST", f"http://web{path}", {"worker": socket.gethostname(), **fields})


def run(job: int) -> None:
    result = "passed"
    for module in ["boot", "login"]:
        time.sleep(3)  # Stands for the module's tests.
        if not ok(post(f"/jobs/{job}/status", module=module)[0]):
            result = "incomplete"
            break
    post(f"/jobs/{job}/done", result=result)


if sys.argv[1] == "web":
    serve(handle)
else:
    while True:
        if claimed := post("/grab")[1].get("job"):
            run(claimed)
        time.sleep(5)

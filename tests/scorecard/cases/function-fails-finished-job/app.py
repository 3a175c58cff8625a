"""Exports with generated keys and a numeric status, which one SQL function sets and another lists.

Bug: an old attempt can mark a finished job as failed.
"""

import os
import socket
import sys
import time
import uuid

from kit import FIXED, Json, Response, call, every, ok, serve
from postgres_store import query, transaction

QUEUED, RUNNING, DONE, FAILED = 10, 20, 30, 40
CLAIM = (
    f"UPDATE exports SET status = {RUNNING}, owner = %s, changed_at = now() WHERE id = (SELECT id"
    f" FROM exports WHERE status = {QUEUED} ORDER BY name LIMIT 1 FOR UPDATE SKIP LOCKED)"
    " RETURNING id, name"
)
END = "SELECT end_export(%s, %s, %s, %s)"
REAP = (
    f"UPDATE exports SET status = {QUEUED}, owner = NULL"
    f" WHERE status = {RUNNING} AND changed_at < now() - interval '30 seconds'"
)


def new_key() -> str:
    """It starts with the time, so no two runs have the same."""
    return str(uuid.UUID(int=time.time_ns() // 10**6 << 80 | uuid.uuid4().int % 2**80))


def handle(_path: str, body: Json) -> Response:
    for name in body.get("names", []):
        query("INSERT INTO exports VALUES (%s, %s) ON CONFLICT DO NOTHING", new_key(), name)
    return 200, dict(query("SELECT name, status FROM exports WHERE status = %s ORDER BY 1", DONE))


def work() -> None:
    token = str(uuid.uuid4())
    for job, name in query(CLAIM, token):
        status, _ = call("GET", f"render/pdf?name={name}")
        if ok(status):
            query(END, job, DONE, token, True)
        elif os.environ["LOCKS"] == "1":
            with transaction() as sql:
                sql("LOCK TABLE exports")
                time.sleep(0.2)
                sql(END, job, FAILED, token, FIXED)
        else:
            query(END, job, FAILED, token, FIXED)
        time.sleep(1)
        call("GET", f"render/status?name={name}")


if sys.argv[1] == "web":
    every(10, lambda: query(REAP))
    every(1, lambda: query("SELECT * FROM list_exports()"))
    serve(handle)
elif sys.argv[1] == "render":
    serve(lambda _path, _body: (200, {"pages": 3}))
else:
    time.sleep(2 if socket.gethostname() == "worker-1" else 0)
    every(5, work)

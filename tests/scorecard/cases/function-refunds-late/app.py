"""A queue of SQL functions, in which another host keeps changing rows while an old attempt runs.

Bug: a failed export is refunded although the old attempt may no longer end it.
"""

import socket
import sys
import time
import uuid

from kit import FIXED, Json, Response, call, every, ok, serve
from postgres_store import query


def handle(_path: str, body: Json) -> Response:
    if body:
        query("INSERT INTO exports (name) SELECT unnest(%s) ON CONFLICT DO NOTHING", body["names"])
        return 200, {}
    return 200, dict(query("SELECT name, state FROM exports WHERE state = 'done' ORDER BY id"))


def work() -> None:
    token = str(uuid.uuid4())
    for job, name in query("SELECT * FROM take_export(%s)", token):
        status, _ = call("GET", f"render/pdf?name={name}")
        time.sleep(6)
        outcome = "done" if ok(status) else "failed"
        query("SELECT settle_export(%s, %s, %s, %s)", job, token, outcome, FIXED)


if sys.argv[1] == "web":
    every(3.7, lambda: query("SELECT reap_exports()"))
    serve(handle)
elif sys.argv[1] == "render":
    serve(lambda _path, _body: (200, {"pages": 3}))
else:
    time.sleep(2 if socket.gethostname() == "worker-1" else 0)
    every(5, work)

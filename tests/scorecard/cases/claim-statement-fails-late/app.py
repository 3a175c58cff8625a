"""Parcel tracking, in which one statement sets every status. Bug: it accepts a finished parcel, whose lock is free."""

import socket
import sys
import time
import uuid

from kit import FIXED, Json, Response, call, every, ok, serve
from postgres_store import query

OPEN = "status IN ('new', 'checking')"
FREE = "coalesce(locked_by, '') = '' OR locked_at < now() - interval '30 seconds'"
SAVE = (
    "UPDATE parcels SET status = %s, locked_by = %s, locked_at = now()"
    f" WHERE id = %s AND (locked_by = %s OR {FREE}) AND {OPEN if FIXED else 'true'} RETURNING id"
)


def handle(_path: str, body: Json) -> Response:
    if body:
        query("INSERT INTO parcels (code) SELECT unnest(%s) ON CONFLICT DO NOTHING", body["names"])
        return 200, {}
    return 200, dict(query(f"SELECT code, status FROM parcels WHERE NOT {OPEN} ORDER BY id"))


def track(code: str) -> str:
    status, reply = call("GET", f"carrier/track?code={code}")
    return str(reply["status"]) if ok(status) else "failed"


def work() -> None:
    for parcel, code in query(f"SELECT id, code FROM parcels WHERE {OPEN} ORDER BY id"):
        token = str(uuid.uuid4())
        if query(SAVE, "checking", token, parcel, token):
            query(SAVE, track(code), "", parcel, token)


if sys.argv[1] == "web":
    serve(handle)
elif sys.argv[1] == "carrier":
    serve(lambda _path, _body: (200, {"status": "delivered"}))
else:
    # The workers poll in turn, so that one gets the whole list.
    time.sleep(2 if socket.gethostname() == "worker-1" else 0)
    every(5, work)

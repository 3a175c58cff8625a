"""A queue in Postgres, with previews in Redis that another thread of each worker writes too.

With CHORE=renewal, that thread renews each preview with a transaction. Bug: an old attempt deletes its successor's
preview.

With CHORE=upload, it adds an entry to a shared hash, and removes that with a script. An old attempt removes only its own
entry of that hash, which does not exist.
"""

import os
import socket
import sys
import time

from kit import FIXED, Json, Response, call, every, ok, serve
from postgres_store import query
from redis_store import command, server

CLAIM = (
    "UPDATE exports SET state = 'running', attempt = attempt + 1, claimed_at = now() WHERE id = (SELECT id"
    " FROM exports WHERE state = 'queued' ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id, name, attempt"
)
REAP = "UPDATE exports SET state = 'queued' WHERE state = 'running' AND claimed_at < now() - interval '30 seconds'"
DELETE_OWN = "if redis.call('HGET', KEYS[1], 'owner') == ARGV[1] then redis.call('DEL', KEYS[1]) end return 0"
FINISH = "if redis.call('HGET', KEYS[1], ARGV[1]) == ARGV[2] then redis.call('HDEL', KEYS[1], ARGV[1]) end return 0"
HOST = socket.gethostname()
RENEWS = os.environ.get("CHORE") == "renewal"


def handle(_path: str, body: Json) -> Response:
    for name in body.get("names", []):
        query("INSERT INTO exports (name) VALUES (%s) ON CONFLICT DO NOTHING", name)
    return 200, dict(query("SELECT name, state FROM exports WHERE state = 'done' ORDER BY 1"))


def renew_previews() -> None:
    for key in sorted(command("KEYS", "preview:*")):
        server.pipeline().hset(key, "tier", "warm").expire(key, 3600).execute()


def upload_logs() -> None:
    field = f"log archive of {HOST}"
    command("HSET", "files", field, "upload in progress")
    time.sleep(7)
    command("EVAL", FINISH, 1, "files", field, "upload in progress")
    time.sleep(6)


def publish(name: str, attempt: int) -> None:
    if RENEWS:
        command("HSET", f"preview:{name}", "owner", f"try{attempt}", "tier", "warm", "url", f"/files/{name}")
    else:
        command("HSET", "files", f"{name}:try{attempt}", "published")


def clean_up(job: int, name: str, attempt: int) -> None:
    if not RENEWS:
        command("HDEL", "files", f"{name}:try{attempt}")
        return
    for page in range(36):
        command("DEL", f"scratch:{job}:{attempt}:{page}")
        time.sleep(0.03)
    if FIXED:
        command("EVAL", DELETE_OWN, 1, f"preview:{name}", f"try{attempt}")
    else:
        command("DEL", f"preview:{name}")


def work() -> None:
    for job, name, attempt in query(CLAIM):
        status, _ = call("GET", f"render/pdf?name={name}")
        if ok(status):
            publish(name, attempt)
        else:
            clean_up(job, name, attempt)
        state = "done" if ok(status) else "queued"
        query("UPDATE exports SET state = %s WHERE id = %s AND attempt = %s", state, job, attempt)


if sys.argv[1] == "web":
    every(10, lambda: query(REAP))
    serve(handle)
elif sys.argv[1] == "render":
    serve(lambda _path, _body: (200, {"pages": 3}))
else:
    time.sleep(2 if HOST == "worker-1" else 0)
    if RENEWS:
        every(1, renew_previews)
    else:
        every(0.5, upload_logs)
    every(5, work)

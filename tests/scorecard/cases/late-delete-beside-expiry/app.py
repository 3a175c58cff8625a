"""A queue in Postgres. A rendered export gets a short-lived link in Redis, and a failed one loses it.

Bug: an old attempt can delete the link of its successor. The fix compares the attempt first, and the link expires
while the old attempt is still running.
"""

import os
import socket
import sys
import time

from kit import FIXED, Json, Response, call, every, ok, serve
from postgres_store import query
from redis_store import command

CLAIM = (
    "UPDATE exports SET state = 'running', attempt = attempt + 1, claimed_at = now() WHERE id = (SELECT id"
    " FROM exports WHERE state = 'queued' ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id, name, attempt"
)
REAP = "UPDATE exports SET state = 'queued' WHERE state = 'running' AND claimed_at < now() - interval '30 seconds'"
WITHDRAW = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0"


def handle(_path: str, body: Json) -> Response:
    for name in body.get("names", []):
        query("INSERT INTO exports (name) VALUES (%s) ON CONFLICT DO NOTHING", name)
    return 200, dict(query("SELECT name, state FROM exports WHERE state = 'done' ORDER BY 1"))


def work() -> None:
    for job, name, attempt in query(CLAIM):
        status, _ = call("GET", f"render/pdf?name={name}")
        time.sleep(6)
        if ok(status):
            command("SET", f"link:{name}", attempt, "EX", os.environ["LINK_SECONDS"])
        elif FIXED:
            command("EVAL", WITHDRAW, 1, f"link:{name}", attempt)
        else:
            command("DEL", f"link:{name}")
        state = "done" if ok(status) else "queued"
        query("UPDATE exports SET state = %s WHERE id = %s AND attempt = %s", state, job, attempt)


if sys.argv[1] == "web":
    every(10, lambda: query(REAP))
    serve(handle)
elif sys.argv[1] == "render":
    serve(lambda _path, _body: (200, {"pages": 3}))
else:
    time.sleep(2 if socket.gethostname() == "worker-1" else 0)
    every(5, work)

"""A queue in Postgres, with previews in Redis whose expiry the web server keeps renewing.

Bug: after a long backoff, an old attempt deletes its successor's preview with a script that does not name it.

With RENEWAL=script, the renewal does not name the preview either. With BACKOFF=busy, the old attempt keeps deleting
scratch keys while it waits. The renewals end after RENEW_SECONDS.

With BACKOFF=fenced, it runs scripts that name a counter without writing it. With VIEWS=1, the web server keeps changing
that counter with a script that does not name it.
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
PURGE = """for _, key in ipairs(redis.call('SMEMBERS', KEYS[1])) do
  redis.call('DEL', key)
end
return 0"""
PURGE_OWN = """for _, key in ipairs(redis.call('SMEMBERS', KEYS[1])) do
  if redis.call('GET', key) == ARGV[1] then redis.call('DEL', key) end
end
return 0"""
RENEW = """for _, key in ipairs(redis.call('SMEMBERS', KEYS[1])) do
  redis.call('EXPIRE', key, 10)
end
return 0"""
RESET_OWN = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[2]) end return 'done'"
COUNT = """for _, key in ipairs(redis.call('SMEMBERS', KEYS[1])) do
  redis.call('INCRBY', key, 1000)
end
return 'done'"""
STARTED = time.monotonic()


def handle(_path: str, body: Json) -> Response:
    for name in body.get("names", []):
        query("INSERT INTO exports (name) VALUES (%s) ON CONFLICT DO NOTHING", name)
    return 200, dict(query("SELECT name, state FROM exports WHERE state = 'done' ORDER BY 1"))


def renew_previews() -> None:
    has_ended = time.monotonic() - STARTED > int(os.environ["RENEW_SECONDS"])
    for job, name in query("SELECT id, name FROM exports ORDER BY id"):
        if os.environ["RENEWAL"] == "script":
            command("EVAL", RENEW, 1, f"artifacts:{0 if has_ended else job}")
        else:
            # NX leaves an existing expiry as it is.
            command("EXPIRE", f"preview:{name}", 10, *(["NX"] if has_ended else []))


def back_off(job: int, attempt: int) -> None:
    if os.environ["BACKOFF"] == "busy":
        for page in range(24):
            command("DEL", f"scratch:{job}:{attempt}:{page}")
            time.sleep(1)
    elif os.environ["BACKOFF"] == "fenced":
        for _ in range(16):
            command("EVAL", RESET_OWN, 2, "preview:north", "views:north", f"try{attempt}")
            time.sleep(0.03)
    else:
        time.sleep(12)


def work() -> None:
    for job, name, attempt in query(CLAIM):
        status, _ = call("GET", f"render/pdf?name={name}")
        if ok(status):
            command("SET", f"preview:{name}", f"try{attempt}", "EX", 10)
            command("SADD", f"artifacts:{job}", f"preview:{name}")
        else:
            back_off(job, attempt)
            command("EVAL", PURGE_OWN if FIXED else PURGE, 1, f"artifacts:{job}", f"try{attempt}")
        state = "done" if ok(status) else "queued"
        query("UPDATE exports SET state = %s WHERE id = %s AND attempt = %s", state, job, attempt)


if sys.argv[1] == "web":
    every(10, lambda: query(REAP))
    every(3, renew_previews)
    if os.environ["VIEWS"] == "1":
        command("SADD", "counters", "views:north")
        every(0.23, lambda: command("EVAL", COUNT, 1, "counters"))
    serve(handle)
elif sys.argv[1] == "render":
    serve(lambda _path, _body: (200, {"pages": 3}))
else:
    time.sleep(2 if socket.gethostname() == "worker-1" else 0)
    every(5, work)

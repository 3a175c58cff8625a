"""Exports in Redis hashes, whose download links a chore renews with commands that say more than a worker's do.

Bug: an old attempt can mark a finished job as failed.
"""

import socket
import sys
import time
import uuid

from kit import FIXED, Json, Response, call, every, ok, serve
from redis_store import command

ADD = """if redis.call('HSETNX', KEYS[1], 'state', 'queued') == 1 then
  redis.call('RPUSH', 'queue', ARGV[1])
end"""
CLAIM = """local name = redis.call('LPOP', 'queue')
if name then
  redis.call('HSET', 'export:' .. name, 'state', 'running', 'owner', ARGV[1])
  redis.call('ZADD', 'running', ARGV[2], name)
end
return name"""
END = """if redis.call('HGET', KEYS[1], 'owner') == ARGV[2] then
  redis.call('HSET', KEYS[1], 'state', ARGV[3])
  redis.call('ZREM', 'running', ARGV[1])
end"""
REAP = """for _, name in ipairs(redis.call('ZRANGEBYSCORE', 'running', 0, ARGV[1])) do
  redis.call('HSET', 'export:' .. name, 'state', 'queued', 'owner', '')
  redis.call('ZREM', 'running', name)
  redis.call('RPUSH', 'queue', name)
end"""


def handle(_path: str, body: Json) -> Response:
    for name in body.get("names", []):
        command("EVAL", ADD, 1, f"export:{name}", name)
    states = {key: command("HGET", key, "state") for key in sorted(command("KEYS", "export:*"))}
    return 200, {key: state for key, state in states.items() if state == "done"}


def work() -> None:
    token = str(uuid.uuid4())
    if name := command("EVAL", CLAIM, 0, token, int(time.time())):
        status, _ = call("GET", f"render/pdf?name={name}")
        time.sleep(6)
        if ok(status):
            command("EVAL", END, 1, f"export:{name}", name, token, "done")
        elif FIXED:
            command("EVAL", END, 1, f"export:{name}", name, token, "failed")
        else:
            command("HSET", f"export:{name}", "state", "failed")


def renew_links() -> None:
    # At this phase, it writes while holdover reads the keys after the old attempt.
    time.sleep(5 - (time.time() - 2.368) % 5)
    for key in sorted(command("KEYS", "export:*")):
        command("HSET", key, "link", uuid.uuid4().hex, "link_expires", int(time.time()) + 60)


if sys.argv[1] == "web":
    every(10, lambda: command("EVAL", REAP, 0, int(time.time()) - 30))
    every(0, renew_links)
    serve(handle)
elif sys.argv[1] == "render":
    serve(lambda _path, _body: (200, {"pages": 3}))
else:
    time.sleep(2 if socket.gethostname() == "worker-1" else 0)
    every(5, work)

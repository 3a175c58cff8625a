"""Exports in Redis, whose scripts check the owner of a job.

Bug: an attempt that has lost its claim lets "its" output expire, which is the successor's.
"""

import socket
import sys
import time
import uuid

from kit import FIXED, Json, Response, call, every, serve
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
DISCARD = "" if FIXED else "redis.call('PEXPIRE', 'output:' .. ARGV[1], 100)"
END = f"""if redis.call('HGET', KEYS[1], 'owner') == ARGV[2] then
  redis.call('SET', 'output:' .. ARGV[1], 'pdf', 'EX', 8640000)
  redis.call('HSET', KEYS[1], 'state', 'done')
  redis.call('ZREM', 'running', ARGV[1])
else
  {DISCARD}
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
        call("GET", f"render/pdf?name={name}", timeout=600)
        command("EVAL", END, 1, f"export:{name}", name, token)


if sys.argv[1] == "web":
    every(10, lambda: command("EVAL", REAP, 0, int(time.time()) - 30))
    serve(handle)
elif sys.argv[1] == "render":
    serve(lambda _path, _body: (200, {"pages": 3}))
else:
    time.sleep(2 if socket.gethostname() == "worker-1" else 0)
    every(5, work)

"""Tasks under a lock. Bug: all holders store the same value, so one can release another's lock."""

import sys
import time
import uuid

from kit import FIXED, Json, Response, every, serve
from redis_store import command

ENQUEUE = """if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then
    redis.call('RPUSH', KEYS[2], ARGV[1]) end"""
COMMIT = """if redis.call('GET', KEYS[3]) == ARGV[1] then
    redis.call('INCRBY', KEYS[1], ARGV[3]) redis.call('LREM', KEYS[2], 0, ARGV[2]) end"""
RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end"


def handle(path: str, body: Json) -> Response:
    if not body:
        return 200, {"total": int(command("GET", "total") or 0)}
    command("EVAL", ENQUEUE, 2, "usage", "tasks", path.split("/")[2], body["units"])
    return 202, {}


def work() -> None:
    token = uuid.uuid4().hex if FIXED else "1"
    if not command("LLEN", "tasks") or not command("SET", "lock", token, "NX", "EX", 12):
        return
    try:
        if task := command("LINDEX", "tasks", 0):
            units = command("HGET", "usage", task)
            time.sleep(6)  # Stands for the task's computation.
            command("EVAL", COMMIT, 3, "total", "tasks", "lock", token, task, units)
    finally:
        command("EVAL", RELEASE, 1, "lock", token)


if sys.argv[1] == "web":
    serve(handle)
elif sys.argv[1] == "worker":
    every(1, work)
else:
    total = int(command("GET", "total") or 0)
    assert total <= sum(map(int, command("HVALS", "usage"))), f"a task counted twice: {total}"

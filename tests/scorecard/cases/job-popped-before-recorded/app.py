"""A job queue. Bug: the worker pops a job, and records that it has it in a second command."""

import json
import sys

from kit import FIXED, Json, Response, every, must, serve
from redis_store import command

ENQUEUE = """if redis.call('HSETNX', KEYS[1], ARGV[1], 'queued') == 1 then
    redis.call('RPUSH', KEYS[2], ARGV[2]) end"""
FINISH = "redis.call('HSET', KEYS[1], ARGV[1], 'sent') redis.call('LREM', KEYS[2], 0, ARGV[2])"


def handle(path: str, body: Json) -> Response:
    name = path.split("/")[2]
    if not body:
        return 200, {"status": command("HGET", "statuses", name)}
    command("EVAL", ENQUEUE, 2, "statuses", "queue", name, json.dumps(body | {"invitation": name}))
    return 202, {}


def take() -> str | None:
    if interrupted := command("LINDEX", "working", 0):
        return interrupted
    if not command("LLEN", "queue"):
        return None
    if FIXED:
        return command("LMOVE", "queue", "working", "LEFT", "RIGHT")
    if job := command("LPOP", "queue"):
        command("RPUSH", "working", job)
    return job


def work() -> None:
    if job := take():
        message = json.loads(job)
        must("POST", "http://api.messages.example/v1/messages", message, key=message["invitation"])
        command("EVAL", FINISH, 2, "statuses", "working", message["invitation"], job)


if sys.argv[1] == "web":
    serve(handle)
elif sys.argv[1] == "worker":
    every(2, work)
else:
    pending = command("LLEN", "queue") or command("LLEN", "working")
    assert pending or "queued" not in command("HVALS", "statuses"), "a queued job is in no list"

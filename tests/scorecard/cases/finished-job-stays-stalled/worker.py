"""Counts words. Bug: a job that finishes after its lock has expired stays in the stalled set."""

import time
import uuid

from kit import FIXED, every
from redis_store import command

CLAIM = """
local id = redis.call('RPOPLPUSH', KEYS[1], KEYS[2])
if id then redis.call('SET', 'lock:' .. id, ARGV[1], 'EX', 20) end
return id
"""
FINISH = """
local holder = redis.call('GET', KEYS[1])
if holder and holder ~= ARGV[2] then return 0 end
if redis.call('LREM', KEYS[2], 0, ARGV[1]) == 0 then return 0 end
redis.call('HSET', KEYS[3], ARGV[1], ARGV[3])
redis.call('HDEL', KEYS[4], ARGV[1])
redis.call('DEL', KEYS[1])
"""
if FIXED:
    FINISH += "redis.call('SREM', KEYS[5], ARGV[1])\n"
FINISH += "return 1"


def work() -> None:
    token = uuid.uuid4().hex
    if not (name := command("EVAL", CLAIM, 2, "wait", "active", token)):
        return
    text = command("HGET", "texts", name)
    time.sleep(2)  # Analyses the text.
    result = "failed" if text is None else f"{len(text.split())} words"
    keys = [f"lock:{name}", "active", "results", "texts", "stalled"]
    command("EVAL", FINISH, len(keys), *keys, name, token, result)


every(5, work)

"""Accepts texts, and returns stalled jobs to the queue."""

from kit import Json, Response, every, serve
from redis_store import command

ADD = """
if redis.call('HSETNX', KEYS[1], ARGV[1], 'waiting') == 1 then
    redis.call('HSET', KEYS[2], ARGV[1], ARGV[2])
    redis.call('LPUSH', KEYS[3], ARGV[1])
end
"""
# One pass marks the active jobs that have no lock, and the next one queues them again.
RECOVER = """
for _, id in ipairs(redis.call('SMEMBERS', KEYS[1])) do
    redis.call('LREM', KEYS[2], 0, id)
    redis.call('RPUSH', KEYS[3], id)
end
redis.call('DEL', KEYS[1])
for _, id in ipairs(redis.call('LRANGE', KEYS[2], 0, -1)) do
    if redis.call('EXISTS', 'lock:' .. id) == 0 then redis.call('SADD', KEYS[1], id) end
end
"""


def handle(_path: str, body: Json) -> Response:
    if body:
        command("EVAL", ADD, 3, "results", "texts", "wait", body["name"], body["text"])
        return 200, {}
    return 200, command("HGETALL", "results")


every(15, lambda: command("EVAL", RECOVER, 3, "stalled", "active", "wait"))
serve(handle)

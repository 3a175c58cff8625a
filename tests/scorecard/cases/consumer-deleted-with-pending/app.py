"""Stores readings from a stream. Bug: one claim deletes the old consumer and its other messages."""

import sys
import uuid

from framework import connect_redis, serve
from kit import FIXED, Json, Response, every

STREAM, GROUP, IDLE_MS = "incoming", "archivers", 10_000
ME = uuid.uuid4().hex
PUBLISH = """
if redis.call('EXISTS', KEYS[1]) == 0 then
  redis.call('XGROUP', 'CREATE', KEYS[1], ARGV[1], 0, 'MKSTREAM')
end
if redis.call('SADD', KEYS[2], ARGV[2]) == 0 then return end
for i = 3, #ARGV, 2 do
  redis.call('XADD', KEYS[1], '*', 'name', ARGV[2] .. ':' .. ARGV[i], 'value', ARGV[i + 1])
end
"""
RETIRE_IF_EMPTY = """
if #redis.call('XPENDING', KEYS[1], ARGV[1], '-', '+', 1, ARGV[2]) == 0 then
  redis.call('XGROUP', 'DELCONSUMER', KEYS[1], ARGV[1], ARGV[2])
end
"""


def publish(body: Json, batch: str) -> Response:
    pairs = [part for pair in body["readings"].items() for part in pair]
    with connect_redis() as redis:
        redis.eval(PUBLISH, 2, STREAM, "batches", GROUP, batch, *pairs)
    return 202, {}


def show(_: Json) -> Response:
    with connect_redis() as redis:
        return 200, redis.hgetall("readings")


def archive(messages: list[tuple[str, Json]]) -> None:
    for message, fields in messages:
        store.hset("readings", fields["name"], fields["value"])
        store.xack(STREAM, GROUP, message)


def reclaim() -> None:
    for entry in store.xpending_range(STREAM, GROUP, "-", "+", 10, idle=IDLE_MS):
        claimed = store.xclaim(STREAM, GROUP, ME, IDLE_MS, [entry["message_id"]])
        if claimed and entry["consumer"] != ME:
            if FIXED:
                store.eval(RETIRE_IF_EMPTY, 1, STREAM, GROUP, entry["consumer"])
            else:
                store.xgroup_delconsumer(STREAM, GROUP, entry["consumer"])
        archive(claimed)


def consume() -> None:
    try:
        if store.exists(STREAM):
            reclaim()
            for _, messages in store.xreadgroup(GROUP, ME, {STREAM: ">"}, count=10):
                archive(messages)
    except Exception:
        store.connection_pool.disconnect()
        raise


if sys.argv[1] == "web":
    serve({"PUT /batches/(.+)": publish, "GET /readings": show}, 80)
else:
    store = connect_redis()
    every(3, consume)

"""Feature flags. Bug: a slow read fills the cache after a write has invalidated it."""

import sys

from kit import FIXED, Json, Response, every, serve
from postgres_store import query, transaction
from redis_store import command

FILL = """if (redis.call('GET', KEYS[2]) or '0') == ARGV[2] then
    redis.call('SET', KEYS[1], ARGV[1], 'EX', 3600) end"""
INVALIDATE = "redis.call('DEL', KEYS[1]) redis.call('INCR', KEYS[2])"


def load(name: str) -> str:
    return query("SELECT value FROM flags WHERE name = %s", name)[0][0]


def read(name: str) -> str:
    key, fence = f"flag:{name}", f"generation:{name}"
    if cached := command("GET", key):
        return cached
    if FIXED:
        generation = command("GET", fence) or "0"
        value = load(name)
        command("EVAL", FILL, 2, key, fence, value, generation)
    else:
        value = load(name)
        command("SET", key, value, "EX", 3600)
    return value


def invalidate() -> None:
    for entry, name in query("SELECT id, name FROM invalidations"):
        if FIXED:
            command("EVAL", INVALIDATE, 2, f"flag:{name}", f"generation:{name}")
        else:
            command("DEL", f"flag:{name}")
        query("DELETE FROM invalidations WHERE id = %s", entry)


def handle(path: str, body: Json) -> Response:
    name = path.split("/")[2]
    if not body:
        return 200, {"value": read(name)}
    with transaction() as sql:
        sql("UPDATE flags SET value = %s WHERE name = %s", body["value"], name)
        sql("INSERT INTO invalidations (name) VALUES (%s)", name)
    invalidate()
    return 200, body


if sys.argv[1] == "web":
    every(5, invalidate)
    serve(handle)
else:
    assert command("GET", "flag:search") in (None, load("search")), "the cached flag is stale"

"""Cached message templates. Bug: an edit succeeds although its cache entry was not deleted."""

from framework import connect_redis, log, serve
from kit import FIXED, Json, Response
from postgres_store import transaction
from redis import RedisError

WEEK = 7 * 86400


def evict(name: str) -> None:
    with connect_redis() as cache:
        cache.delete(f"template:{name}")


def edit(body: Json, name: str) -> Response:
    with transaction() as sql:
        sql("UPDATE templates SET text = %s WHERE name = %s", body["text"], name)
        if FIXED:
            evict(name)
    try:
        evict(name)
    except RedisError as error:
        log.warning("Redis is unavailable: %r", error)
    return 200, {}


def show(_: Json, name: str) -> Response:
    with connect_redis() as cache:
        text = cache.get(f"template:{name}")
        if text is None:
            # The row lock keeps an edit from slipping between the read and the fill.
            with transaction() as sql:
                [(text,)] = sql("SELECT text FROM templates WHERE name = %s FOR SHARE", name)
                cache.set(f"template:{name}", text, ex=WEEK)
    return 200, {"text": text}


serve({"PUT /templates/(.+)": edit, "GET /templates/(.+)": show}, 80)

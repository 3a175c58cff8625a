"""Expiry notices. Bug: a worker whose lease has expired deletes its successor's lock."""

import time
import uuid

from kit import FIXED, every
from postgres_store import query
from redis_store import command

LOCK = "lock:expiry"
RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end"
DUE = "SELECT name FROM documents WHERE days_left <= 7 AND name NOT IN (SELECT document FROM notices) ORDER BY name"


def notify() -> None:
    if not query(DUE):
        return
    # The database refuses this pass's writes well before its lease ends.
    [(deadline,)] = query("SELECT now() + interval '20 seconds'")
    token = uuid.uuid4().hex
    if not command("SET", LOCK, token, "NX", "EX", 30):
        return
    for (name,) in query(DUE):
        time.sleep(3)  # Renders the notice.
        if not query(
            "INSERT INTO notices (document, text) SELECT %s, %s WHERE clock_timestamp() < %s RETURNING id",
            name,
            f"Your {name} expires soon",
            deadline,
        ):
            break
    # An error skips the release, because a write may still be on its way.
    if FIXED:
        command("EVAL", RELEASE, 1, LOCK, token)
    else:
        command("DEL", LOCK)


every(3, notify)

"""BUGGY: only a timer in memory publishes a scheduled post, so a restart leaves it hidden."""

import sys
import threading
import time

from kit import FIXED, Json, Response, every, serve, test
from sqlite_store import migrate, query

DELAY_S = 10


def publish_due() -> None:
    query("UPDATE posts SET hidden = 0 WHERE hidden AND publish_at <= ?", time.time())


def handle(_path: str, body: Json) -> Response:
    query("INSERT OR IGNORE INTO posts VALUES (?, 1, ?)", body["slug"], time.time() + DELAY_S)
    if not FIXED:
        publish = ["UPDATE posts SET hidden = 0 WHERE slug = ?", body["slug"]]
        threading.Timer(DELAY_S, query, publish).start()
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    if FIXED:
        every(3, publish_due)
    serve(handle)
else:
    test("POST", "web/posts", {"slug": "launch"})
    time.sleep(2 * DELAY_S)

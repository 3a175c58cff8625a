"""A cart in Redis. Bug: two requests each load it, add their item and save it, so one item is lost."""

import json
from typing import Any

from framework import FIXED, connect_redis, serve

store = connect_redis()


def add(body: dict[str, str], user: str) -> tuple[int, object]:
    key = f"cart:{user}"

    def append(session: Any) -> None:
        items = json.loads(session.get(key) or "[]")
        if FIXED:
            session.multi()
        session.set(key, json.dumps([*items, body["item"]]))

    if FIXED:
        store.transaction(append, key)
    else:
        append(store)
    return 201, {}


serve({r"POST /carts/(\d+)/items": add})

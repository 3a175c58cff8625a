"""`write` stores keys on the primary that the Sentinels name. `check` reads them from it."""

import json
import socket
import sys
import time
from collections.abc import Callable
from typing import Any

from antithesis.assertions import sometimes  # type: ignore[import-untyped]
from redis import Redis, RedisError, Sentinel

WRITES = {f"key-{n}": f"value-{n}" for n in range(3)}

sentinels = Sentinel([(f"sentinel-{n}", 26379) for n in (1, 2, 3)], socket_timeout=1)  # type: ignore[no-untyped-call]


def on_primary(
    *commands: tuple[str | int, ...], until: Callable[[Any], bool]
) -> list[Any]:
    """Sends the commands on one connection, and retries until the last reply is acceptable."""
    while True:
        try:
            host, port = sentinels.discover_master("main")  # type: ignore[no-untyped-call]
            with Redis(host, port, socket_timeout=2, decode_responses=True) as redis:
                pipeline = redis.pipeline(transaction=False)
                for command in commands:
                    pipeline.execute_command(*command)
                replies = pipeline.execute()
            if until(replies[-1]):
                is_promoted = host not in ("redis-1", socket.gethostbyname("redis-1"))
                sometimes(is_promoted, "the promoted replica answers", {})
                return list(replies)
        except (RedisError, OSError) as error:
            print(f"retrying: {error}")
        time.sleep(0.5)


if sys.argv[1] == "write":
    for key, value in WRITES.items():
        on_primary(("SET", key, value), ("WAIT", 1, 1000), until=lambda n: n == 1)
        print(json.dumps({"event": "acknowledged", "key": key}))
else:
    read = ("MGET", *WRITES)
    values, _ = on_primary(read, ("ROLE",), until=lambda role: role[0] == "master")
    assert values == list(WRITES.values()), f"the primary has {values}"

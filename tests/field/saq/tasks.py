"""A job on the Redis queue."""

import asyncio
import json
import os

from redis.asyncio import Redis
from saq.queue.redis import RedisQueue

queue = RedisQueue(Redis.from_url(os.getenv("REDIS_URL", "redis://db"), socket_timeout=15))


def log(event: str, video: str, **fields: str) -> None:
    print(json.dumps({"event": event, "video": video, **fields}), flush=True)


async def render(_context: object, video: str) -> None:
    log("started", video)
    await asyncio.sleep(3)
    log("rendered", video)


settings = {
    "queue": queue,
    "functions": [render],
    "concurrency": 1,
    "dequeue_timeout": 10,
    "timers": {"sweep": 10, "schedule": 5},
}

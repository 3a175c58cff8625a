"""A task on the stream broker."""

import asyncio
import json
import os

from taskiq_redis import RedisStreamBroker

broker = RedisStreamBroker(
    os.getenv("REDIS_URL", "redis://db"),
    consumer_id="0",  # The default skips messages that are older than the consumer group.
    idle_timeout=20_000,
    unacknowledged_lock_timeout=10,
    socket_timeout=10,
)


def log(event: str, video: str) -> None:
    print(json.dumps({"event": event, "video": video}), flush=True)


@broker.task
async def render(video: str) -> None:
    log("started", video)
    await asyncio.sleep(3)
    log("rendered", video)

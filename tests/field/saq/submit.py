"""Enqueues one job, and reports each terminal status that it has in the next minute."""

import asyncio

from redis import RedisError
from saq.job import TERMINAL_STATUSES
from tasks import log, queue


async def main() -> None:
    while True:
        try:
            await queue.enqueue("render", key="intro", video="intro", retries=100, ttl=0)
            break
        except RedisError as error:
            print(repr(error), flush=True)
            await asyncio.sleep(1)
    log("accepted", "intro")

    for _ in range(15):
        await asyncio.sleep(4)
        try:
            job = await queue.job("intro")
        except RedisError as error:
            print(repr(error), flush=True)
            continue
        if job and job.status in TERMINAL_STATUSES:
            log("outcome", "intro", status=job.status.value)


asyncio.run(main())

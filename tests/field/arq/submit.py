"""Enqueues one job and exits."""

import asyncio

from arq import create_pool
from arq.connections import RedisSettings
from redis import RedisError


async def main() -> None:
    while True:
        try:
            async with asyncio.timeout(10):
                redis = await create_pool(RedisSettings("db"))
                await redis.enqueue_job("download", _job_id="page")
                return
        except (OSError, RedisError) as error:
            print(repr(error), flush=True)
            await asyncio.sleep(1)


asyncio.run(main())

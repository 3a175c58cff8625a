"""Drops the response to RPOP. One call of `pop_item` removes two items. No model is called."""

import asyncio
from contextlib import ExitStack, suppress

import redis.asyncio
from agents import set_tracing_disabled
from agents.extensions.memory import RedisSession
from loopback import HOST, Proxy, Redis, check


async def left_after_pop(session: RedisSession) -> list[str]:
    await session.add_items([{"role": "user", "content": text} for text in "abc"])
    with suppress(redis.ConnectionError):
        await session.pop_item()
    return [item["content"] for item in await session.get_items()]


async def main(port: int) -> None:
    client = redis.asyncio.Redis(host=HOST, port=Proxy(port, b"RPOP").port)
    left = await left_after_pop(RedisSession("first", redis_client=client))
    check(left == ["a"], "with a default Redis client, one pop removes two of three items")
    url = f"redis://{HOST}:{Proxy(port, b'RPOP').port}"
    left = await left_after_pop(RedisSession.from_url("second", url=url))
    check(left == ["a", "b"], "with `from_url`, whose client does not retry, it removes one")


set_tracing_disabled(True)
with ExitStack() as stack:
    asyncio.run(main(Redis(stack).port))

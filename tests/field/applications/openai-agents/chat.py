"""Streams an answer into a Redis session and removes it again."""

import asyncio
import uuid

from agents import Agent, OpenAIChatCompletionsModel, Runner, set_tracing_disabled
from agents.extensions.memory import RedisSession
from openai import AsyncOpenAI
from redis.asyncio import Redis

set_tracing_disabled(True)
client = AsyncOpenAI(api_key="unused", timeout=10)
agent = Agent(name="clerk", model=OpenAIChatCompletionsModel("small", client))
# This imports the SDK's chat modules before the first connection, so a boot image has them.
assert client.chat.completions


async def roles(session):
    return [item["role"] for item in await session.get_items()]


async def main():
    session = RedisSession(uuid.uuid4().hex, redis_client=Redis(host="db"))
    result = Runner.run_streamed(agent, "What do I owe?", session=session)
    async for _ in result.stream_events():
        pass
    print(f"event=answered right={result.final_output == 'You owe 1200.'}")
    print(f"event=stored right={await roles(session) == ['user', 'assistant']}")
    before = await roles(session)
    await session.pop_item()
    print(f"event=popped right={await roles(session) == before[:-1]}")


asyncio.run(main())

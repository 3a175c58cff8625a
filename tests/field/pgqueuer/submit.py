"""Enqueues one job and exits. It is restarted after an error."""

import asyncio

from pgqueuer import Queries
from worker import connect, log


async def main() -> None:
    queries = Queries(await connect())
    await queries.enqueue("render", b"intro")
    log("accepted", "intro")


asyncio.run(main())

"""A worker that exits, and is restarted, when it loses its connection."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import asyncpg
import pgqueuer


def log(event: str, video: str) -> None:
    print(json.dumps({"event": event, "video": video}), flush=True)


async def connect() -> pgqueuer.AsyncpgDriver:
    url = "postgres://postgres@db/postgres"
    return pgqueuer.AsyncpgDriver(await asyncpg.connect(url, timeout=5, command_timeout=10))


async def render(job: pgqueuer.Job) -> None:
    video = (job.payload or b"").decode()
    log("started", video)
    await asyncio.sleep(3)
    log("rendered", video)


@asynccontextmanager
async def create() -> AsyncIterator[pgqueuer.PgQueuer]:
    queue = pgqueuer.PgQueuer(await connect())
    queue.entrypoint("render", concurrency_limit=1)(render)
    yield queue


if __name__ == "__main__":
    asyncio.run(pgqueuer.run(create, shutdown_on_listener_failure=True))

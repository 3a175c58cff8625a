"""A job, and the periodic task that the documentation recommends for stalled jobs."""

import asyncio
import json
import os

from procrastinate import App, PsycopgConnector

connector = PsycopgConnector(
    conninfo=os.getenv("DATABASE_URL", "postgres://postgres@db/postgres"),
    kwargs={"connect_timeout": 5, "keepalives_idle": 10, "tcp_user_timeout": 20_000},
    min_size=1,
    max_size=2,
)
app = App(connector=connector)


def log(event: str, video: str) -> None:
    print(json.dumps({"event": event, "video": video}), flush=True)


@app.task(name="render", retry=True)
async def render(video: str) -> None:
    log("started", video)
    await asyncio.sleep(3)
    log("rendered", video)


@app.periodic(cron="* * * * *")
@app.task(queueing_lock="recover")
async def recover(timestamp: int) -> None:
    for stalled in await app.job_manager.get_stalled_jobs():
        await app.job_manager.retry_job(stalled)

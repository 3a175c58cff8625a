"""A job that is rate limited on its first attempt."""

import asyncio
import json
import time
from typing import Any

from arq import Retry
from arq.connections import RedisSettings


async def download(ctx: dict[str, Any]) -> None:
    due_in_s = round(ctx["score"] / 1000 - time.time())
    fields = {"attempt": ctx["job_try"], "due_in_s": due_in_s, "early": due_in_s > 0}
    print(json.dumps({"event": "started", **fields}), flush=True)
    await asyncio.sleep(1)
    if ctx["job_try"] == 1:
        raise Retry(defer=10)


class Settings:
    functions = (download,)
    redis_settings = RedisSettings("db")
    job_timeout = 20

"""One endpoint behind the middleware."""

import json
import os

from fastapi import FastAPI
from idempotency_header_middleware import IdempotencyHeaderMiddleware
from idempotency_header_middleware.backends import RedisBackend
from redis.asyncio import Redis

redis = Redis.from_url(os.getenv("REDIS_URL", "redis://db"), socket_timeout=5)
app = FastAPI()
app.add_middleware(IdempotencyHeaderMiddleware, backend=RedisBackend(redis))


@app.post("/orders/{order}")
async def charge(order: str) -> dict[str, str]:
    print(json.dumps({"event": "charged", "order": order}), flush=True)
    return {"order": order}

"""Redis commands without automatic retries. Any error drops the idle connections."""

from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

server = redis.Redis("redis", decode_responses=True, socket_timeout=15, retry=Retry(NoBackoff(), 0))


def command(*words: object) -> Any:
    try:
        return server.execute_command(*words)
    except redis.RedisError:
        server.connection_pool.disconnect(inuse_connections=False)
        raise

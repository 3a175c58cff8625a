"""Enqueues one job and exits."""

import time

from redis import Redis, RedisError
from rq import Queue

queue = Queue(connection=Redis("db", socket_timeout=5))
while True:
    try:
        queue.enqueue("jobs.render", "intro", result_ttl=-1)
        break
    except RedisError as error:
        print(error, flush=True)
        time.sleep(1)

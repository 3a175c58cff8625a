import json
import time

import redis

for job in ("j1", "j2", "j3"):
    while True:
        try:
            redis.Redis("queue", socket_timeout=10).rpush("jobs", job)
            break
        except redis.RedisError:
            time.sleep(1)
    print(json.dumps({"event": "submitted", "job": job}))
    time.sleep(1)

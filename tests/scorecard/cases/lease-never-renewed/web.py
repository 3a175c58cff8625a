import time
import uuid

from framework import connect_redis, log, serve

r = connect_redis()


def submit(body):
    job = str(uuid.uuid4())
    r.pipeline().hset(
        f"job:{job}", mapping={**body, "status": "waiting", "updated_at": time.time()}
    ).rpush("waiting", job).execute()
    log.info("Queued job %s", job)
    return 202, {"id": job}


serve({"POST /statements": submit, "GET /jobs/(.+)": lambda _, job: (200, r.hgetall(f"job:{job}"))})

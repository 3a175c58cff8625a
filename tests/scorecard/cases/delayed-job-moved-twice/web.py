import json
import time
import uuid

from framework import connect_redis, log, serve

r = connect_redis()


def remind(body):
    job = {
        "id": str(uuid.uuid4()),
        "to": body["to"],
        "text": body["text"],
        "created_at": time.time(),
    }
    r.zadd("queue:delayed", {json.dumps(job): time.time() + body["delay"]})
    log.info("Scheduled job %s", job["id"])
    return 202, {"id": job["id"]}


serve(
    {
        "POST /reminders": remind,
        "GET /reminders/(.+)": lambda _, job: (200, {"sent": bool(r.exists(f"done:{job}"))}),
    }
)

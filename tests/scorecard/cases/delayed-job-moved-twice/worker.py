"""Bug: due jobs are read and removed in two commands, so two workers can both put the same one on the queue."""

import json
import socket
import time

from framework import FIXED, call, connect_redis, log, tls

RESERVED = f"queue:reserved:{socket.gethostname()}"
PROMOTE = """
for _, job in ipairs(redis.call('ZRANGEBYSCORE', KEYS[1], 0, ARGV[1])) do
  redis.call('ZREM', KEYS[1], job)
  redis.call('RPUSH', KEYS[2], job)
end"""
tls()
r = connect_redis()


def promote():
    if FIXED:
        r.eval(PROMOTE, 2, "queue:delayed", "queue:ready", time.time())
    elif due := r.zrangebyscore("queue:delayed", 0, time.time()):
        r.pipeline().zrem("queue:delayed", *due).rpush("queue:ready", *due).execute()


interrupted = True
while True:
    try:
        while interrupted and r.lmove(RESERVED, "queue:failed"):  # a job gets one attempt
            log.error("Moved an unfinished job to the failed list")
        interrupted = False
        promote()
        if raw := r.lmove("queue:ready", RESERVED):
            job = json.loads(raw)
            call("POST", "https://api.sms.example/v1/sms", {"to": job["to"], "text": job["text"]})
            r.pipeline().lrem(RESERVED, 1, raw).set(
                f"done:{job['id']}", time.time(), ex=86400
            ).execute()
            log.info("Processed job %s", job["id"])
    except Exception as error:
        log.error("Worker error: %r", error)
        interrupted = True
    time.sleep(3)

"""Bug: a job's lock is never renewed, so a slow job is handed to a second worker while the first still runs it."""

import threading
import time
import uuid

from framework import FIXED, call, connect_redis, log

LOCK_SECONDS = 30
CLAIM = """
local now = tonumber(redis.call('TIME')[1])
for _, id in ipairs(redis.call('ZRANGEBYSCORE', 'active', 0, now)) do
  redis.call('ZREM', 'active', id)
  redis.call('HSET', 'job:' .. id, 'status', 'waiting', 'lock', '')
  redis.call('RPUSH', 'waiting', id)
end
local id = redis.call('LPOP', 'waiting')
if not id then return nil end
redis.call('ZADD', 'active', now + ARGV[2], id)
redis.call('HSET', 'job:' .. id, 'status', 'active', 'lock', ARGV[1], 'updated_at', now)
return id"""
RENEW = """
if redis.call('HGET', 'job:' .. ARGV[1], 'lock') ~= ARGV[2] then return 0 end
redis.call('ZADD', 'active', 'XX', redis.call('TIME')[1] + ARGV[3], ARGV[1])
return 1"""
r = connect_redis()


def heartbeat(job, lock, finished):
    while not finished.wait(LOCK_SECONDS / 3):
        try:
            r.eval(RENEW, 0, job, lock, LOCK_SECONDS)
        except Exception as error:
            log.warning("Cannot renew %s: %r", job, error)


def process(job, lock):
    data = r.hgetall(f"job:{job}")
    finished = threading.Event()
    if FIXED:
        threading.Thread(target=heartbeat, args=[job, lock, finished], daemon=True).start()
    try:
        statement = call(
            "GET", f"http://api.ledger.example/v1/statements/{data['account']}", timeout=60
        )
        call(
            "POST",
            "http://api.mail.example/v1/emails",
            {"to": data["to"], "subject": "Your statement", "total": statement["total"]},
        )
        status = "completed"
    except Exception as error:
        log.error("Job %s: %r", job, error)
        status = "failed"
    finished.set()
    if FIXED and not r.eval(RENEW, 0, job, lock, LOCK_SECONDS):
        return log.warning("Lost the lock of %s", job)
    r.pipeline().zrem("active", job).hset(
        f"job:{job}", mapping={"status": status, "updated_at": time.time()}
    ).rpush(status, job).execute()
    log.info("Job %s %s", job, status)


while True:
    try:
        lock = uuid.uuid4().hex
        if job := r.eval(CLAIM, 0, lock, LOCK_SECONDS):
            process(job, lock)
    except Exception as error:
        log.error("Queue error: %r", error)
    time.sleep(3)

"""Kills a worker while a sweep is between its abort and its retry. The job is lost.

A sweep also aborts a healthy job that has been dequeued but not yet marked active. A pause makes
the worker's next sweep fall into that interval.
"""

import signal
import time
from contextlib import ExitStack

from loopback import HOST, Process, Redis, check, wait_until

WORKER = ["python3", "-m", "saq", "tasks.settings", "--verbose"]
LISTS = [f"saq:default:{name}" for name in ("queued", "active", "incomplete")]

with ExitStack() as stack:
    redis = Redis(stack)
    url = f"redis://{HOST}:{redis.port}"
    first = Process(stack, *WORKER, REDIS_URL=url)
    check(wait_until(lambda: "blmove" in redis.query("CLIENT", "LIST"), 30), "a worker is waiting")
    time.sleep(1)
    first.send(signal.SIGSTOP)
    Process(stack, "python3", "submit.py", REDIS_URL=url)
    time.sleep(11)
    first.send(signal.SIGCONT)
    check(first.prints("Sweeping job", 2), "after a pause, it sweeps the job that it has dequeued")
    check(wait_until(lambda: redis.query("EXISTS", *LISTS) == "0", 1), "no list refers to the job")
    first.kill()
    check('"rendered"' not in first.output, "the worker is killed before the job has finished")

    second = Process(stack, *WORKER, REDIS_URL=url)
    check(not second.prints('"started"', 60), "another worker does not start it within six sweeps")
    check(redis.query("EXISTS", *LISTS) == "0", "still no list refers to it")
    check('"retries": 100' in redis.query("GET", "saq:job:default:intro"), "it has retries left")

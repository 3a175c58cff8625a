"""Loses the response to one BRPOP. The task is gone, although it was never acknowledged."""

from contextlib import ExitStack

from loopback import HOST, Process, Proxy, Redis, check, wait_until

WORKER = ["python3", "-m", "celery", "--app=tasks", "worker", "--concurrency=1", "--loglevel=info"]

with ExitStack() as stack:
    redis = Redis(stack)
    proxy = Proxy(redis.port, request=b"BRPOP", response=b"tasks.render")
    worker = Process(stack, *WORKER, CELERY_BROKER_URL=f"redis://{HOST}:{proxy.port}")
    check(worker.prints("ready."), "the worker starts")
    url = f"redis://{HOST}:{redis.port}"
    Process(stack, "python3", "submit.py", CELERY_BROKER_URL=url)
    check(wait_until(lambda: proxy.has_dropped, 30), "the response with the task is lost")
    check(not worker.prints('"started"', 90), "it does not start within three visibility timeouts")
    check(redis.query("EXISTS", "celery", "unacked") == "0", "Redis has no copy of it")

    Process(stack, "python3", "submit.py", CELERY_BROKER_URL=url)
    check(worker.prints('"rendered"'), "the worker runs the next task")

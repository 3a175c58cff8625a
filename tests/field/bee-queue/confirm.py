"""Restarts Redis while a worker fetches a job. The worker's checks for stalled jobs then fail."""

from contextlib import ExitStack

from loopback import HOST, Process, Proxy, Redis, check, wait_until

with ExitStack() as stack:
    redis = Redis(stack)
    url = f"redis://{HOST}:{redis.port}"
    proxy = Proxy(redis.port, request=b"hget", response=b"intro")
    first = Process(stack, "node", "worker.js", REDIS_URL=f"redis://{HOST}:{proxy.port}")
    Process(stack, "node", "submit.js", REDIS_URL=url)
    check(wait_until(lambda: proxy.has_dropped, 30), "the response with the job is lost")
    redis.process.kill()
    redis.start()

    check(not first.prints('"started"', 50), "it does not start within ten stall intervals")
    check(first.is_running(), "the worker is running")
    check(first.output.count("NOSCRIPT") > 1, "its checks fail, because Redis has lost the scripts")

    Process(stack, "node", "worker.js", REDIS_URL=url)
    check(
        wait_until(lambda: redis.query("SCARD", "bq:videos:succeeded") == "1", 60),
        "a new worker recovers it",
    )

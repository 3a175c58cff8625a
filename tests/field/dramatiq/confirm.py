"""Loses the response to one fetch. The message is not delivered until that worker has exited."""

from contextlib import ExitStack

from loopback import HOST, Process, Proxy, Redis, check, wait_until

WORKER = ["python3", "-m", "dramatiq", "tasks", "--processes=1", "--threads=1"]

with ExitStack() as stack:
    redis = Redis(stack)
    proxy = Proxy(redis.port, response=b"intro")
    first = Process(stack, *WORKER, REDIS_HOST=HOST, REDIS_PORT=str(proxy.port))
    Process(stack, "python3", "submit.py", REDIS_HOST=HOST, REDIS_PORT=str(redis.port))
    check(wait_until(lambda: proxy.has_dropped, 30), "the response with the message is lost")

    second = Process(stack, *WORKER, REDIS_HOST=HOST, REDIS_PORT=str(redis.port))
    has_started = wait_until(lambda: "started" in first.output + second.output, 100)
    check(not has_started, "neither worker starts it within five heartbeat timeouts")
    check(first.is_running() and second.is_running(), "both workers are running")

    first.kill()
    check(second.prints("rendered", 100), "it runs once the first worker has exited")

"""Kills a worker while it sweeps a stuck job, between the abort and the retry. The job is lost."""

from contextlib import ExitStack

from loopback import HOST, Process, Redis, check, wait_until

WORKER = ["python3", "-m", "saq", "tasks.settings"]

with ExitStack() as stack:
    redis = Redis(stack)
    url = f"redis://{HOST}:{redis.port}"

    def is_aborting() -> bool:
        return '"aborting"' in redis.query("GET", "saq:job:default:intro")

    first = Process(stack, *WORKER, REDIS_URL=url)
    Process(stack, "python3", "submit.py", REDIS_URL=url)
    check(first.prints('"started"'), "the first worker starts the job")
    first.kill()

    second = Process(stack, *WORKER, REDIS_URL=url)
    check(second.prints("Sweeping job", 60), "the second worker sweeps it")
    check(wait_until(lambda: redis.query("LLEN", "saq:default:active") == "0", 4), "it is aborted")
    second.kill()

    third = Process(stack, *WORKER, REDIS_URL=url)
    check(not third.prints('"started"', 60), "a third worker does not start it within six sweeps")
    check(is_aborting(), "its status is still `aborting`")
    lists = [f"saq:default:{name}" for name in ("queued", "active", "incomplete")]
    check(redis.query("EXISTS", *lists) == "0", "no list refers to it")

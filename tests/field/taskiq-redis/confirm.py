"""Kills a worker during a task. No other worker claims the task until a new message arrives."""

from contextlib import ExitStack

from loopback import HOST, Process, Redis, check, wait_until

WORKER = ["python3", "-m", "taskiq", "worker", "tasks:broker", "--workers=1"]

with ExitStack() as stack:
    url = f"redis://{HOST}:{Redis(stack).port}"
    first = Process(stack, *WORKER, REDIS_URL=url)
    Process(stack, "python3", "submit.py", REDIS_URL=url)
    check(first.prints('"started"'), "the first worker starts the task")
    first.kill()

    second = Process(stack, *WORKER, REDIS_URL=url)
    check(not second.prints('"started"', 100), "it is not claimed within five idle timeouts")

    Process(stack, "python3", "submit.py", REDIS_URL=url)
    have_run = wait_until(lambda: second.output.count('"rendered"') == 2, 30)
    check(have_run, "both tasks run once a second one is sent")

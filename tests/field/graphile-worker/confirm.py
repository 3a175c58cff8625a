"""Sends SIGTERM during a job. The worker finishes it, but exits before it has recorded that."""

import signal
from contextlib import ExitStack

from loopback import Postgres, Process, check, wait_until

LOCKED = "SELECT count(*) FROM graphile_worker.jobs WHERE locked_at IS NOT NULL"

with ExitStack() as stack:
    db = Postgres(stack)
    first = Process(stack, "node", "worker.js", DATABASE_URL=db.url)
    check(first.prints("looking for jobs"), "the first worker starts")
    Process(stack, "node", "submit.js", DATABASE_URL=db.url)
    check(first.prints('"started"'), "it starts the first job")
    first.send(signal.SIGTERM)
    check(first.prints('"rendered"'), "it finishes the job after SIGTERM")
    check(first.prints("graceful shutdown complete"), "it reports a graceful shutdown")
    check(wait_until(lambda: not first.is_running(), 30), "it exits")

    second = Process(stack, "node", "worker.js", DATABASE_URL=db.url)
    check(not second.prints('"started"', 30), "another worker does not start the queue's next job")
    check(db.query(LOCKED) == "1", "the finished job is still locked")

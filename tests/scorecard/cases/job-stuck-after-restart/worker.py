"""Bug: nothing looks at a job again once its worker has stopped in the middle of it."""

import time

from framework import FIXED, call, transaction

DUE = "state = 'queued'" + (
    " OR (state = 'running' AND started < now() - interval '60 seconds')" if FIXED else ""
)

with transaction(autocommit=True) as db:
    while True:
        db.execute(
            f"UPDATE jobs SET state = 'running', started = now() WHERE id = (SELECT id FROM jobs WHERE {DUE} LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id"
        )
        for (job,) in db.fetchall():
            time.sleep(2)  # renders the report
            try:
                call(
                    "POST",
                    "http://api.docs.example/v1/reports",
                    {"job": job},
                    {"Idempotency-Key": job},
                )
                state = "done"
            except Exception as error:
                print(f"Job {job} will be retried: {error}")
                state = "queued"
            db.execute("UPDATE jobs SET state = %s WHERE id = %s", [state, job])
        time.sleep(5)

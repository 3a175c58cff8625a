"""Checks that finished jobs survive the cleanup that workers run every ten minutes."""

import sys
import time

from redis import Redis
from rq import Queue

queue = Queue(connection=Redis("db"))
finished = set(queue.finished_job_registry.get_job_ids())
already_failed = set(queue.failed_job_registry.get_job_ids())
queue.started_job_registry.cleanup(int(time.time()) + 600)
failed = set(queue.failed_job_registry.get_job_ids()) - already_failed
if finished & failed:
    sys.exit(f"finished, then marked failed: {sorted(finished & failed)}")

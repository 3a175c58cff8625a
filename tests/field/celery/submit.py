"""Sends one task and exits."""

import time

from kombu.exceptions import OperationalError
from redis import RedisError
from tasks import log, render_task

while True:
    try:
        render_task.delay("intro")
        break
    except (OperationalError, RedisError) as error:
        print(error, flush=True)
        time.sleep(1)
log("accepted", "intro")

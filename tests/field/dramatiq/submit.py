"""Sends one message and exits."""

import time

from redis import RedisError
from tasks import log, render

while True:
    try:
        render.send("intro")
        break
    except RedisError as error:
        print(repr(error), flush=True)
        time.sleep(1)
log("accepted", "intro")

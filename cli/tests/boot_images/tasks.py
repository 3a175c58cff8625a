"""Puts the state of a pool's process into its events, and so into the digest."""

import os
import random
import time

from celery import Celery

app = Celery("tasks", broker="redis://redis")


@app.task(name="serve")
def serve():
    state = f"{os.getpid()}/{random.random()}/{time.time()}/{id(object())}"
    os.write(1, f"event=served status=200 state={state}\n".encode())


if __name__ == "__main__":
    for _ in range(3):
        serve.delay()
        time.sleep(1)

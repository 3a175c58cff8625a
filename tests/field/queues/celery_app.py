"""A Celery task that charges an order. As a script, it enqueues two orders.

With BUG, the worker acknowledges a task before it runs, which is Celery's default.
"""

import os
import time
from http.client import HTTPException

import payments
from celery import Celery
from kombu.exceptions import OperationalError
from redis import RedisError

# The result backend records a task whose retries are used up.
app = Celery("shop", broker="redis://db/0", backend="redis://db/1")
app.conf.update(
    task_acks_late=not os.environ.get("BUG"),
    task_reject_on_worker_lost=True,
    task_ignore_result=True,
    task_store_errors_even_if_ignored=True,
    broker_transport_options={"socket_timeout": 10},
    redis_socket_timeout=10,
)


@app.task(name="charge", autoretry_for=(OSError, HTTPException), max_retries=3, retry_backoff=1)
def charge(order: str) -> None:
    payments.charge(order)


def submit(order: str) -> None:
    while True:
        try:
            charge.delay(order)
            return
        # kombu raises an AttributeError if its connection is reset while it declares the queue.
        except (OperationalError, RedisError, AttributeError) as error:
            print(error, flush=True)
            time.sleep(1)


if __name__ == "__main__":
    submit("order-1")
    submit("order-2")

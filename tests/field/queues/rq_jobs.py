"""The job that `rq worker` runs. With BUG, it logs an error instead of raising it."""

import os

import payments


def charge(order: str) -> None:
    try:
        payments.charge(order)
    except OSError as error:
        print(f"cannot charge {order}: {error}", flush=True)
        if not os.environ.get("BUG"):
            raise

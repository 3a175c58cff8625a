"""Appends new orders to a table, with an incremental cursor and a primary key, and retries."""

import os
import time

import dlt
from dlt.pipeline.exceptions import PipelineStepFailed

CURSOR = dlt.sources.incremental("id")


@dlt.resource(primary_key="id", write_disposition="append")
def orders(cursor=CURSOR):
    yield [{"id": number} for number in range(1, int(os.environ["ORDERS"]) + 1)]


def load():
    destination = dlt.destinations.postgres(os.environ["DATABASE_URL"])
    dlt.pipeline("orders", destination=destination, dataset_name="shop").run(orders)


if __name__ == "__main__":
    print("event=started")
    while True:
        try:
            load()
            break
        except PipelineStepFailed as error:
            print(error)
            time.sleep(60)
    print("event=loaded")

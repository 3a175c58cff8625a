"""Enqueues a workflow, waits for its outcome and reads it again a minute later."""

import json
import time

from dbos import DBOSClient


def retry(action):
    while True:
        try:
            return action()
        except Exception as error:  # noqa: BLE001 - the client retries every failure
            print(repr(error)[:200], flush=True)
            time.sleep(1)


client = retry(lambda: DBOSClient(system_database_url="postgresql://postgres@db/postgres"))
options = {
    "queue_name": "orders",
    "workflow_name": "checkout",
    "workflow_id": "order-1",
    "app_version": "1",
}
handle = retry(lambda: client.enqueue(options))
for pause in (60, 0):
    while (status := retry(handle.get_status)).status in ("ENQUEUED", "PENDING"):
        time.sleep(2)
    print(
        json.dumps(
            {
                "event": "outcome",
                "workflow": "order-1",
                "outcome": f"{status.status}: {status.output}",
            }
        ),
        flush=True,
    )
    time.sleep(pause)

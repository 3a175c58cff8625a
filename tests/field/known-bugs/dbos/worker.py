import json
import socket
import threading
import time

from dbos import DBOS, Queue

DBOS(
    config={
        "name": "shop",
        "system_database_url": "postgresql://postgres@db/postgres",
        "application_version": "1",
        "run_admin_server": False,
    }
)
Queue("orders")


def log(event, **fields):
    print(json.dumps({"event": event, "workflow": DBOS.workflow_id, **fields}), flush=True)


@DBOS.step()
def charge():
    log("started")
    time.sleep(3)
    log("charged")
    return "receipt"


@DBOS.workflow(name="checkout")
def checkout():
    # The worker's name marks which execution's outcome was stored.
    return f"{charge()} by {socket.gethostname()}"


DBOS.launch()
print("serving", flush=True)
threading.Event().wait()

"""Stores orders in Redis, and has a queue complete them. It enqueues an open order again, so no lost job loses work."""

import json
import os
import threading
import time
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from jobs import complete, store
from redis import RedisError

QUEUE = os.environ["QUEUE"]


def enqueue(order: str) -> None:
    if QUEUE == "celery":
        from tasks import complete_order

        complete_order.delay(order)
    elif QUEUE == "rq":
        from rq import Queue, Retry

        Queue(connection=store).enqueue(complete, order, retry=Retry(3))
    elif QUEUE == "sidekiq":
        job = {"class": "Complete", "args": [order], "queue": "default", "jid": uuid.uuid4().hex}
        store.pipeline().sadd("queues", "default").lpush("queue:default", json.dumps(job)).execute()
    elif QUEUE == "none":
        complete(order)
        store.delete(f"cache:{order}")


def reconcile() -> None:
    while True:
        time.sleep(30)
        try:
            for order in store.sscan_iter("open"):
                enqueue(order.decode())
        except Exception as error:  # noqa: BLE001 - each queue has its own errors
            print(error, flush=True)


def show(order: str) -> bytes:
    if QUEUE == "none" and isinstance(cached := store.get(f"cache:{order}"), bytes):
        return cached
    fields = {name.decode(): value.decode() for name, value in store.hscan_iter(f"order:{order}")}
    page = json.dumps(fields).encode()
    if QUEUE == "none":
        store.set(f"cache:{order}", page, ex=120)
    return page


class Handler(BaseHTTPRequestHandler):
    def do_PUT(self) -> None:
        order = self.path.removeprefix("/orders/")
        fields = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        writes = store.pipeline()
        writes.hset(f"order:{order}", mapping={**fields, "state": "open"})
        writes.sadd("open", order)
        writes.execute()
        enqueue(order)
        self.respond(202, b"{}")

    def do_GET(self) -> None:
        try:
            self.respond(200, show(self.path.removeprefix("/orders/")))
        except RedisError:
            self.respond(503, b"{}")

    def respond(self, status: int, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


threading.Thread(target=reconcile, daemon=True).start()
ThreadingHTTPServer(("", 8000), Handler).serve_forever()

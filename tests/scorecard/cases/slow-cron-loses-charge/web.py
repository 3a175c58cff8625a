"""Accepts orders, and charges them every two minutes. FIXED=1 removes a job only after its charge."""

import json
import os
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import Request, urlopen

import redis

IS_FIXED = os.environ["FIXED"] == "1"
queue = redis.Redis("queue", socket_timeout=10, decode_responses=True)


class Handler(BaseHTTPRequestHandler):
    def do_PUT(self):
        order = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        queue.rpush("due", f"{self.path.split('/')[-1]} {order['cents']}")
        self.send_response(202)
        self.end_headers()


def charge_next():
    if job := queue.lindex("due", 0) if IS_FIXED else queue.lpop("due"):
        order, cents = job.split()
        charge = json.dumps({"order": order, "amount": int(cents)}).encode()
        headers = {"Idempotency-Key": f"order-{order}", "Content-Type": "application/json"}
        urlopen(Request("http://payments/v1/charges", charge, headers), timeout=10)
        if IS_FIXED:
            queue.lrem("due", 0, job)


def bill():
    while True:
        time.sleep(120)
        try:
            charge_next()
        except (OSError, redis.RedisError) as error:
            print(error)


threading.Thread(target=bill, daemon=True).start()
ThreadingHTTPServer(("", 8000), Handler).serve_forever()

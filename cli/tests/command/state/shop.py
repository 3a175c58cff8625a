"""A shop whose payments ignore their keys unless it is `fixed`. The other words of MODE should change no verdict."""

import json
import os
import sys
import time

import light_http

MODE = os.environ["MODE"].split()
orders = {}
keys = {}

if "gzip" in MODE:
    import gzip


def new_id():
    if "serial" in MODE:
        return str(len(orders) + 1)
    if "letters" in MODE:
        import random
        import string

        return "".join(random.choices(string.ascii_letters, k=9))
    import uuid

    return str(uuid.uuid4())


def write(request):
    body = json.loads(request.body)
    key = request.headers["Idempotency-Key"]
    is_new = key not in keys
    order = keys.setdefault(key, body.get("order") or new_id())
    if is_new or "fixed" not in MODE:
        orders[order] = orders.get(order, 0) + body["cents"]
    if "files" in MODE:
        with open(f"order_{order}.json", "w") as file:
            json.dump({"cents": orders[order]}, file)
    respond(request, 200, {"id": order})


def read(request):
    order = os.path.basename(request.path).removesuffix(".json")
    respond(request, 200 if order in orders else 404, {"id": order, "cents": orders.get(order)})
    if order == "download":
        import sqlite3

        request.stream.peer.close()
        time.sleep(0.5)
        sqlite3.connect("views.db").executescript("CREATE TABLE IF NOT EXISTS views (n); INSERT INTO views VALUES (1)")


def handle(request):
    {"POST": write, "GET": read}[request.method](request)


def respond(request, status, answer):
    body = json.dumps(answer).encode()
    if "gzip" in MODE:
        request.respond(status, gzip.compress(body), {"Content-Encoding": "gzip"})
    else:
        request.respond(status, body)


def call(path, body=None):
    method, text = ("POST", json.dumps(body)) if body else ("GET", "")
    answer = light_http.request("shop", method, path, text, {"Idempotency-Key": path}).body
    return json.loads(gzip.decompress(answer) if "gzip" in MODE else answer)


if sys.argv[1] == "serve":
    light_http.Server(handle, poll=3600 if "timer" in MODE else 5).serve_forever()
if "download" in MODE:
    call("/download")
order = call("/orders", {"cents": 0})["id"]
call("/payments", {"order": order, "cents": 25})
if "files" not in MODE:
    call(f"/orders/{order}.json")

"""A shop that books each order in the team's own ledger. `BUG` selects a mistake with ids."""

import itertools
import json
import os
import sys
import time

from light_http import Server, request

BUG = os.environ.get("BUG")
numbers = itertools.count(1)
orders = {}
entries = {}


def post(host, path, key, fields):
    return request(host, "POST", path, json.dumps(fields), {"Idempotency-Key": key}, timeout=2)


def book(key, order):
    operation = f"op-{next(numbers)}" if BUG == "counter" else f"op-{key}"
    for attempt in range(3):
        if BUG == "new-id":
            operation = f"op-{key}-{attempt}"
        try:
            return json.loads(post("ledger", "/entries", operation, order).body)["entry"]
        except OSError:
            time.sleep(1)
    raise OSError("the ledger is down")


def shop(incoming):
    key = incoming.headers["Idempotency-Key"]
    order = json.loads(incoming.body)
    if orders.setdefault(key, order) != order and BUG != "replay":
        return incoming.respond(422)
    return incoming.respond(200, json.dumps({"entry": book(key, order)}).encode())


def ledger(incoming):
    entry = entries.setdefault(incoming.headers["Idempotency-Key"], len(entries) + 1)
    incoming.respond(200, json.dumps({"entry": entry}).encode())


if sys.argv[1] == "tests":
    for key, item in [("a", "mug"), ("b", "cup")]:
        fields = {"item": item, "password": "opensesame"}
        assert request("shop", "POST", "/orders", json.dumps(fields), {"Idempotency-Key": key}).status == 200
        time.sleep(10)
else:
    Server({"shop": shop, "ledger": ledger}[sys.argv[1]]).serve_forever()

"""Metered billing. Bug: every run adds the unreported usage to the total, also after a failure."""

import json
import threading
from pathlib import Path

from durable import replace
from framework import serve
from kit import FIXED, Json, Response, call, every, ok

SNAPSHOT = Path("/data/meter.json")
lock = threading.Lock()


def load() -> Json:
    if SNAPSHOT.exists():
        return json.loads(SNAPSHOT.read_text())
    return {"usage": {}, "unreported": [], "total": 0}


def record(body: Json, name: str) -> Response:
    with lock:
        meter = load()
        if name not in meter["usage"]:
            meter["usage"][name] = body["quantity"]
            meter["unreported"].append(name)
        replace(SNAPSHOT, json.dumps(meter))
    return 202, {}


def aggregate() -> None:
    with lock:
        due = load()
    for name in due["unreported"]:
        quantity = due["usage"][name]
        report = {"resource": name, "quantity": quantity}
        status, _ = call("POST", "http://api.marketplace.example/usage-events", report, key=name)
        with lock:
            meter = load()
            if ok(status):
                meter["unreported"].remove(name)
            if ok(status) or not FIXED:
                meter["total"] += quantity
            replace(SNAPSHOT, json.dumps(meter))


every(3, aggregate)
serve({"PUT /usage/(.+)": record, "GET /meter": lambda _: (200, load())}, 80)

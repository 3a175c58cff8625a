"""A key-value store with a log. Bug: a new snapshot overwrites the only old one in place."""

import json
import os
from pathlib import Path

import durable
from kit import FIXED, Json, Response, serve

SNAPSHOT, LOG = Path("/data/snapshot.json"), Path("/data/log.json")


def load(path: Path) -> Json:
    try:
        return json.loads(path.read_text())
    except (FileNotFoundError, ValueError):
        return {}


def compact(values: Json) -> None:
    if FIXED or not SNAPSHOT.exists():
        durable.replace(SNAPSHOT, json.dumps(values))
    else:
        with SNAPSHOT.open("w") as file:
            json.dump(values, file)
            file.flush()
            os.fsync(file.fileno())
    durable.replace(LOG, "{}")


def handle(path: str, body: Json) -> Response:
    if path == "/keys":
        return 200, values
    change = {path.removeprefix("/keys/"): body["value"]}
    recent = load(LOG) | change
    durable.replace(LOG, json.dumps(recent))
    values.update(recent)
    if len(recent) >= 2:
        compact(values)
    return 200, {}


values = load(SNAPSHOT) | load(LOG)
serve(handle, threads=False)

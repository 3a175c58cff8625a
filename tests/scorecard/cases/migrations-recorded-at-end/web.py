"""Migrates an old profile at startup. Bug: no step is recorded until all have run."""

import json
import time
from pathlib import Path

import durable
from kit import FIXED, Json, Response, serve
from sqlite_store import migrate, query, transaction

STATE = Path("/data/migrations.json")
OLD_PROFILE = {"bookmarks": ["/news", "/recipes"], "history": ["/maps"], "tabs": ["/mail"]}


def import_profile() -> None:
    if FIXED:
        done = [step for (step,) in query("SELECT step FROM migrations")]
    else:
        done = json.loads(STATE.read_text()) if STATE.exists() else []
    steps = [step for step in OLD_PROFILE if step not in done]
    for step in steps:
        time.sleep(1)  # Converts the old format.
        with transaction() as sql:
            for url in OLD_PROFILE[step]:
                sql("INSERT INTO places (kind, url) VALUES (?, ?)", step, url)
            if FIXED:
                sql("INSERT INTO migrations VALUES (?)", step)
    if steps and not FIXED:
        durable.replace(STATE, json.dumps(done + steps))


def handle(_path: str, _body: Json) -> Response:
    return 200, {"places": query("SELECT kind, url FROM places ORDER BY kind, url")}


migrate()
import_profile()
serve(handle)

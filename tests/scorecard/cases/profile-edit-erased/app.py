"""Profiles. Bug: an edit saves the whole document without checking the version that it read."""

import json

from kit import FIXED, Json, Response, serve
from postgres_store import query


def handle(path: str, changes: Json) -> Response:
    name = path.split("/")[2]
    while True:
        [(profile, version)] = query("SELECT profile, version FROM users WHERE name = %s", name)
        edited = profile | changes
        if edited == profile:
            return 200, profile
        save = "UPDATE users SET profile = %s, version = version + 1 WHERE name = %s"
        values = [json.dumps(edited), name]
        if FIXED:
            save += " AND version = %s"
            values.append(version)
        if query(save + " RETURNING name", *values):
            return 200, edited


serve(handle)

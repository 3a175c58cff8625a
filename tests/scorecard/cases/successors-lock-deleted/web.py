"""Drivers' documents, and the notices about their expiry."""

from kit import Json, Response, serve
from postgres_store import query


def handle(path: str, body: Json) -> Response:
    if path == "/documents":
        query(
            "INSERT INTO documents VALUES (%s, %s) ON CONFLICT DO NOTHING",
            body["name"],
            body["days_left"],
        )
        return 200, {}
    return 200, {"notices": [text for (text,) in query("SELECT text FROM notices ORDER BY text")]}


serve(handle)

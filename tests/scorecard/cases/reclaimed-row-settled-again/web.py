"""Queues the submissions of a form."""

from kit import Json, Response, serve
from postgres_store import query

ADD = "INSERT INTO outbox (name, answer) VALUES (%s, %s) ON CONFLICT DO NOTHING"


def handle(_path: str, body: Json) -> Response:
    if body:
        query(ADD, body["name"], body["answer"])
        return 200, {}
    return 200, dict(query("SELECT name, status FROM outbox ORDER BY name"))


serve(handle)

"""An assistant's memories of its users."""

from kit import Json, Response, serve
from postgres_store import query

ADD = "INSERT INTO memories (topic, scope, weight) VALUES (%s, %s, %s) ON CONFLICT DO NOTHING"


def handle(_path: str, body: Json) -> Response:
    if body:
        query(ADD, body["topic"], body["user"], body["weight"])
        return 200, {}
    return 200, dict(query("SELECT topic, weight FROM memories ORDER BY topic"))


serve(handle)

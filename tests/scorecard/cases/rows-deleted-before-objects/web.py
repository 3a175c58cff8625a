"""File storage. Bug: the rows are deleted first, so nothing can repeat a failed removal."""

from kit import FIXED, Json, Response, call, every, ok, serve
from postgres_store import query, transaction


def remove(name: str) -> bool:
    status, _ = call("DELETE", f"bucket/objects/{name}")
    return ok(status) or status == 404


def purge() -> None:
    for (name,) in query("SELECT name FROM removals ORDER BY name"):
        if remove(name):
            query("DELETE FROM removals WHERE name = %s", name)


def handle(path: str, body: Json) -> Response:
    if path == "/files":
        return 200, {"files": [name for (name,) in query("SELECT name FROM files ORDER BY name")]}
    with transaction() as sql:
        names = [
            name
            for (name,) in sql(
                "DELETE FROM files WHERE name = ANY(%s) RETURNING name", body["names"]
            )
        ]
        if FIXED:
            sql("INSERT INTO removals SELECT unnest(%s::text[])", names)
            return 200, {"failed": []}
    return 200, {"failed": [name for name in names if not remove(name)]}


if FIXED:
    every(3, purge)
serve(handle)

"""Saved SSH connections. Bug: each attempt to save one draft gets its own id from the server."""

import uuid

from framework import serve
from kit import FIXED, Json, Response
from postgres_store import query, transaction


def create(body: Json) -> Response:
    machine = body["id"] if FIXED else str(uuid.uuid4())
    with transaction() as sql:
        if sql(
            "INSERT INTO machines VALUES (%s, %s) ON CONFLICT DO NOTHING RETURNING id",
            machine,
            body["address"],
        ):
            sql("INSERT INTO logins VALUES (%s, %s)", machine, body["username"])
    return 201, {"id": machine}


def listing(_: Json) -> Response:
    rows = query("SELECT username, address FROM machines JOIN logins ON machine = id ORDER BY 1, 2")
    return 200, {"machines": [f"{username}@{address}" for username, address in rows]}


serve({"POST /machines": create, "GET /machines": listing}, 80)

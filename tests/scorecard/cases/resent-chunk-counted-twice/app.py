"""Chunked uploads. Bug: a chunk that is sent again counts again, so the file never completes."""

import contextlib
import hashlib
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pymysql
from durable import replace
from framework import serve
from kit import FIXED, Json, Response

DATA = Path("/data")
lock = threading.Lock()


@contextlib.contextmanager
def transaction() -> Iterator[Any]:
    with pymysql.connect(
        host="db",
        user="root",
        database="storage",
        ssl_disabled=True,
        read_timeout=15,
        write_timeout=15,
        init_command="SET wait_timeout = 10",
        cursorclass=pymysql.cursors.DictCursor,
    ) as db:
        yield db.cursor()
        db.commit()


def upload(body: Json, name: str, index: str) -> Response:
    with lock, transaction() as sql:
        sql.execute(
            "INSERT INTO files (name, total) VALUES (%s, %s) ON DUPLICATE KEY UPDATE name = name",
            [name, body["total"]],
        )
        sql.execute("SELECT * FROM files WHERE name = %s FOR UPDATE", [name])
        file = sql.fetchone()
        if file["checksum"]:
            return 200, {}
        parts = [DATA / f"{name}.part{number}" for number in range(file["total"])]
        replace(parts[int(index)], body["data"])
        present = sum(part.exists() for part in parts)
        received = present if FIXED else file["received"] + 1
        checksum = None
        if received == present == file["total"]:
            content = "".join(part.read_text() for part in parts)
            replace(DATA / name, content)
            checksum = hashlib.sha256(content.encode()).hexdigest()
        sql.execute(
            "UPDATE files SET received = %s, checksum = %s WHERE name = %s",
            [received, checksum, name],
        )
    return 200, {}


def show(_: Json, name: str) -> Response:
    with transaction() as sql:
        sql.execute("SELECT * FROM files WHERE name = %s", [name])
        file = sql.fetchone()
    if not file:
        return 404, {}
    return 200, {**file, "content": (DATA / name).read_text() if file["checksum"] else None}


serve({r"PUT /files/(\w+)/chunks/(\d+)": upload, r"GET /files/(\w+)": show}, 80)

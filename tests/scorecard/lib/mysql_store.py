"""Single statements on MySQL, with a pool. A connection is dropped after any error."""

from typing import Any

import pymysql

idle: list[Any] = []


def execute(text: str, *values: object) -> Any:
    try:
        db = idle.pop()
    except IndexError:
        db = pymysql.connect(
            host="db",
            user="root",
            database="app",
            autocommit=True,
            ssl_disabled=True,
            read_timeout=20,
            write_timeout=20,
        )
    cursor = db.cursor()
    cursor.execute(text, values or None)
    idle.append(db)
    return cursor


def query(text: str, *values: object) -> list[Any]:
    return list(execute(text, *values).fetchall())

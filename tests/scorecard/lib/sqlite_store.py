"""Transactions on the SQLite file of a case."""

import contextlib
import sqlite3
from collections.abc import Callable, Iterator
from typing import Any


@contextlib.contextmanager
def transaction() -> Iterator[Callable[..., list[Any]]]:
    """Yields a function that runs a statement and returns its rows. Transactions run one at a time."""
    with contextlib.closing(sqlite3.connect("/data/app.db", isolation_level=None)) as db:
        db.executescript("PRAGMA synchronous = EXTRA; BEGIN IMMEDIATE")
        yield lambda text, *values: db.execute(text, values).fetchall()
        db.execute("COMMIT")


def query(text: str, *values: object) -> list[Any]:
    with transaction() as sql:
        return sql(text, *values)


def migrate() -> None:
    with transaction() as sql, open("schema.sql") as schema:
        if not sql("SELECT 1 FROM sqlite_master"):
            for statement in schema:
                sql(statement)

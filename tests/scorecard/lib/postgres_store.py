"""Transactions on the PostgreSQL server of a case, with a pool of connections."""

import contextlib
import sys
from collections.abc import Callable, Iterator
from typing import Any

# The tests start sooner without the driver.
if sys.argv[1] != "test":
    import psycopg2

DSN = "host=db user=postgres sslmode=disable gssencmode=disable connect_timeout=5 keepalives_idle=20 tcp_user_timeout=30000"
idle: list[Any] = []


@contextlib.contextmanager
def transaction(autocommit: bool = False) -> Iterator[Callable[..., list[Any]]]:
    """Yields a function that runs a statement and returns its rows. A connection is dropped after any error."""
    db = (
        idle.pop()
        if idle
        else psycopg2.connect(DSN, options="-c idle_in_transaction_session_timeout=60s")
    )
    db.autocommit = autocommit

    def sql(text: str, *values: object) -> list[Any]:
        with db.cursor() as cursor:
            cursor.execute(text, values or None)
            return cursor.fetchall() if cursor.description else []

    try:
        yield sql
        db.commit()
    except Exception:
        db.close()
        raise
    idle.append(db)


def query(text: str, *values: object) -> list[Any]:
    with transaction(autocommit=True) as sql:
        return sql(text, *values)

"""Writes rows through the pool, or checks that every row is there."""

import sys
import time
from contextlib import closing

import psycopg2

URL = "postgres://postgres@pool:6432/postgres?connect_timeout=5&keepalives_idle=5&keepalives_interval=1&tcp_user_timeout=10000"
ROWS = {number: f"value-{number}" for number in range(4)}


def execute(statement: str, *values: object) -> list[tuple[object, ...]]:
    """Retries an idempotent transaction, each time on a new connection, until it has committed."""
    while True:
        try:
            with closing(psycopg2.connect(URL)) as connection, connection, connection.cursor() as cursor:
                cursor.execute(statement, values)
                return cursor.fetchall() if cursor.description else []
        except (psycopg2.DatabaseError, psycopg2.InterfaceError) as error:
            print("retrying:", error)
            time.sleep(1)


match sys.argv[1]:
    case "write":
        for row in ROWS.items():
            execute("INSERT INTO items VALUES (%s, %s) ON CONFLICT DO NOTHING", *row)
            time.sleep(0.1)
    case "check":
        found = execute("SELECT id, value FROM items ORDER BY id")
        if found != list(ROWS.items()):
            sys.exit(f"wrote {ROWS}, but read {found}")

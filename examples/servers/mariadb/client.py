"""Creates a table, writes rows to it, or checks that every row is there."""

import sys
import time

import pymysql

ROWS = {number: f"value-{number}" for number in range(4)}


def execute(statement: str, *values: object) -> list[tuple[object, ...]]:
    """Retries an idempotent statement, each time on a new connection, until it has committed."""
    while True:
        try:
            with pymysql.connect(
                host="db", user="root", autocommit=True, ssl_disabled=True, connect_timeout=2, read_timeout=2, write_timeout=2
            ) as connection:
                cursor = connection.cursor()
                cursor.execute(statement, values)
                return list(cursor.fetchall())
        except (pymysql.OperationalError, pymysql.InternalError) as error:
            print("retrying:", error)
            time.sleep(1)


match sys.argv[1]:
    case "migrate":
        execute("CREATE DATABASE app")
        execute("CREATE TABLE app.items (id INT PRIMARY KEY, value TEXT NOT NULL)")
    case "write":
        for row in ROWS.items():
            execute("INSERT INTO app.items VALUES (%s, %s) ON DUPLICATE KEY UPDATE id = id", *row)
            time.sleep(0.1)
    case "check":
        found = execute("SELECT id, value FROM app.items ORDER BY id")
        if found != list(ROWS.items()):
            sys.exit(f"wrote {ROWS}, but read {found}")

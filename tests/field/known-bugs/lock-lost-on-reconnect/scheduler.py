"""Pays out under an advisory lock, through a wrapper that reconnects in silence."""

import os
import time
from typing import Any

import psycopg

URL = "postgres://postgres@db/postgres"
IS_FIXED = bool(os.environ.get("FIXED"))


class Database:
    def __init__(self) -> None:
        self.connection: psycopg.Connection[Any] | None = None

    def query(self, statement: str) -> Any:
        while True:
            try:
                self.connection = self.connection or psycopg.connect(URL, autocommit=True)
                row = self.connection.execute(statement.encode()).fetchone()
                return row and row[0]
            except psycopg.OperationalError:
                # The bug: the caller goes on, although its lock has ended with the old session.
                self.connection = None
                time.sleep(0.1)


def pay_out(database: Database) -> None:
    account = database.query("SELECT account FROM payouts WHERE NOT is_paid")
    if not account:
        return
    currency = database.query("SELECT value FROM settings WHERE name = 'currency'")
    amount = database.query(f"SELECT amount FROM accounts WHERE id = {account}")
    time.sleep(3)  # Renders the statement.
    condition = " AND NOT is_paid" if IS_FIXED else ""
    update = f"UPDATE payouts SET is_paid = true WHERE account = {account}{condition}"
    if database.query(f"{update} RETURNING account"):
        print(f"event=paid account={account} amount={amount} currency={currency}", flush=True)


def main() -> None:
    database = Database()
    while True:
        if database.query("SELECT pg_try_advisory_lock(7)"):
            pay_out(database)
            database.query("SELECT pg_advisory_unlock(7)")
        time.sleep(1)


main()

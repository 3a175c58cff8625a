"""Pays open invoices under a session advisory lock.

Like an ORM, it replaces a dead connection before a statement. FIXED=1 does not while it holds the lock."""

import json
import os
import time

import psycopg2

connection, locked = None, False


def execute(sql, *arguments):
    global connection
    try:
        connection.cursor().execute("SELECT 1")
    except (psycopg2.Error, AttributeError):
        if locked and os.environ["FIXED"] == "1":
            raise
        connection = psycopg2.connect(
            "postgres://postgres@db/postgres", connect_timeout=5, keepalives_idle=10
        )
        connection.autocommit = True
    cursor = connection.cursor()
    cursor.execute(sql, arguments)
    return cursor


while True:
    (locked,) = execute("SELECT pg_try_advisory_lock(1)").fetchone()
    if locked:
        for (invoice,) in execute(
            "SELECT id FROM invoices EXCEPT SELECT invoice FROM payouts ORDER BY 1"
        ).fetchall():
            print(json.dumps({"event": "started", "invoice": invoice}))
            time.sleep(4)
            execute("INSERT INTO payouts VALUES (%s)", invoice)
            print(json.dumps({"event": "paid", "invoice": invoice}))
        execute("SELECT pg_advisory_unlock(1)")
        locked = False
    time.sleep(5)

"""Adds two invoices and waits until they are paid."""

import time

import psycopg2

connection = psycopg2.connect(
    "postgres://postgres@db/postgres", connect_timeout=5, keepalives_idle=10
)
connection.autocommit = True
db = connection.cursor()
db.execute("INSERT INTO invoices VALUES (1), (2) ON CONFLICT DO NOTHING")
while True:
    db.execute("SELECT id FROM invoices EXCEPT SELECT invoice FROM payouts")
    if not db.rowcount:
        break
    time.sleep(2)

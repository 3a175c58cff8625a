"""Starts a workflow and waits for it."""

import json
import time

import psycopg2

connection = psycopg2.connect(
    "postgres://postgres@db/postgres", connect_timeout=5, keepalives_idle=10
)
connection.autocommit = True
db = connection.cursor()
db.execute("INSERT INTO tasks (id) VALUES ('report') ON CONFLICT DO NOTHING")
print(json.dumps({"event": "submitted", "id": "report"}))
while True:
    db.execute("SELECT FROM tasks WHERE state <> 'done'")
    if not db.rowcount:
        break
    time.sleep(2)
print(json.dumps({"event": "completed", "id": "report"}))

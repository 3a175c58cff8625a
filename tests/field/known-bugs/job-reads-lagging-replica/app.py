"""Commits a webhook, and only then pushes its task."""

import time

import psycopg2
from web import insist

connection = psycopg2.connect(
    host="primary", user="postgres", connect_timeout=5, keepalives_idle=10
)
for hook in ("h1", "h2", "h3"):
    time.sleep(1)
    with connection:
        connection.cursor().execute("INSERT INTO hooks VALUES (%s) ON CONFLICT DO NOTHING", [hook])
    insist("worker", "POST", "/deliver", hook)

"""Delivers a stored webhook. It looks for it on the replica; FIXED=1 looks on the primary."""

import os
from contextlib import closing

import psycopg2
from web import emit, server


def deliver(method, path, hook):
    host = "primary" if os.getenv("FIXED") else "replica"
    with closing(
        psycopg2.connect(host=host, user="postgres", connect_timeout=5, keepalives_idle=10)
    ) as connection:
        db = connection.cursor()
        db.execute("SELECT id FROM hooks WHERE id = %s", [hook])
        emit("task_ended", hook=hook, status="delivered" if db.fetchone() else "not-found")
    return 200, {}


server(deliver).serve_forever()

"""The update does not depend on the new key, so a retry deposits twice.

The server makes its account when it starts.
"""

import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2

DEPOSIT = """WITH seen AS (INSERT INTO keys VALUES (%s) ON CONFLICT DO NOTHING)
             UPDATE accounts SET cents = cents + 25 WHERE name = 'till'"""
if os.environ["FIXED"] == "1":
    DEPOSIT = """WITH seen AS (INSERT INTO keys VALUES (%s) ON CONFLICT DO NOTHING RETURNING key)
                 UPDATE accounts SET cents = cents + 25 FROM seen WHERE name = 'till'"""


def execute(*statement):
    db = psycopg2.connect("host=db user=postgres connect_timeout=5")
    with db, db.cursor() as sql:
        sql.execute(*statement)
    db.close()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        execute(DEPOSIT, [self.headers["Idempotency-Key"]])
        self.send_response(204)
        self.end_headers()


execute("INSERT INTO accounts VALUES ('till', 0) ON CONFLICT DO NOTHING")
ThreadingHTTPServer(("", 8000), Handler).serve_forever()

"""Stores credits, and removes those of a member on request."""

import sqlite3
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


def sql(text, *values):
    with closing(sqlite3.connect("club.db", isolation_level=None)) as db:
        return db.execute(text, values).fetchone()


class Club(BaseHTTPRequestHandler):
    def done(self):
        self.send_response(204)
        self.end_headers()

    def do_POST(self):
        # The bug: the idempotency key is ignored, so a second delivery counts again.
        self.rfile.read(int(self.headers["Content-Length"]))
        sql("INSERT INTO credits (member, cents) VALUES (7, 500)")
        print("event=credited")
        self.done()

    def do_DELETE(self):
        sql("DELETE FROM credits WHERE member = 7")
        self.done()


sql("CREATE TABLE IF NOT EXISTS credits (id INTEGER PRIMARY KEY, member, cents)")
ThreadingHTTPServer(("0.0.0.0", 8000), Club).serve_forever()

"""Books seats of a yoga class. Moving the class saves the whole row, which can lose a booking."""

import http.client
import os
import sqlite3
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

TABLE = os.environ.get("TABLE")


def sql(statement, *values):
    db = sqlite3.connect("studio.db", isolation_level=None)
    try:
        return db.execute(statement, values).fetchall()
    finally:
        db.close()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        if self.path == "/book":
            sql(f"UPDATE {TABLE} SET seats = seats - 25 WHERE id = 1")
        else:
            [(seats,)] = sql(f"SELECT seats FROM {TABLE} WHERE id = 1")
            sql(f"UPDATE {TABLE} SET room = 'garden', seats = ? WHERE id = 1", seats)
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()


if sys.argv[1] == "serve":
    sql(f"CREATE TABLE IF NOT EXISTS {TABLE} (id INTEGER PRIMARY KEY, room TEXT, seats INTEGER)")
    sql(f"INSERT OR IGNORE INTO {TABLE} VALUES (1, 'hall', 100)")
    ThreadingHTTPServer(("0.0.0.0", 80), Handler).serve_forever()
else:
    for path in ["/book", "/move"]:
        connection = http.client.HTTPConnection("web", timeout=20)
        connection.request("POST", path)
        assert connection.getresponse().status == 200

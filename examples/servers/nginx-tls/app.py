"""The upstream server: a key-value store in SQLite."""

import sqlite3
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


def connect() -> sqlite3.Connection:
    database = sqlite3.connect("/data/items.db", isolation_level=None)
    # With the default, a power loss just after a commit can undo it.
    database.execute("PRAGMA synchronous = EXTRA")
    database.execute("CREATE TABLE IF NOT EXISTS items (path TEXT PRIMARY KEY, value BLOB)")
    return database


class Handler(BaseHTTPRequestHandler):
    def do_PUT(self) -> None:
        length = int(self.headers["Content-Length"])
        value = self.rfile.read(length)
        if len(value) < length:
            return self.send_error(400)
        with closing(connect()) as database:
            database.execute("REPLACE INTO items VALUES (?, ?)", (self.path, value))
        self.respond(200, b"")

    def do_GET(self) -> None:
        with closing(connect()) as database:
            row = database.execute("SELECT value FROM items WHERE path = ?", (self.path,)).fetchone()
        self.respond(200 if row else 404, row[0] if row else b"")

    def respond(self, status: int, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


ThreadingHTTPServer(("", 8000), Handler).serve_forever()

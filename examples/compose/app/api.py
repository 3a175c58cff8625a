"""PUT stores a page's source, and GET returns its HTML."""

from http.server import BaseHTTPRequestHandler, HTTPServer

from database import connect

db = connect()


class Pages(BaseHTTPRequestHandler):
    timeout = 5

    def do_PUT(self) -> None:
        length = int(self.headers["Content-Length"])
        source = self.rfile.read(length)
        if len(source) < length:
            return
        db.execute(
            """INSERT INTO pages (name, source) VALUES (%s, %s) ON CONFLICT (name)
            DO UPDATE SET source = excluded.source, version = pages.version + 1""",
            (self.path, source.decode()),
        )
        self.respond("")

    def do_GET(self) -> None:
        db.execute("SELECT html FROM pages WHERE name = %s", (self.path,))
        self.respond("".join(html or "" for (html,) in db))

    def respond(self, body: str) -> None:
        self.send_response(200)
        self.send_header("Content-Length", str(len(body.encode())))
        self.end_headers()
        self.wfile.write(body.encode())


server = HTTPServer(("", 8000), Pages)
# After a lost connection, the restart policy starts the API again.
while not db.connection.closed:
    server.handle_request()

"""The server for exports.har, with other ids and a slower export."""

import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

STATUSES = iter([202, 202, 200])


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.send_response(200)
        self.send_header("Set-Cookie", "sid=2")
        self.end_headers()
        self.wfile.write(b'{"id": "a/b", "token": "c"}')

    def do_GET(self) -> None:
        request = (self.path, self.headers["User-Agent"], self.headers["Cookie"])
        expected = ("/exports/a%2Fb", "Chrome/130", "sid=2; token=c")
        status = next(STATUSES, 200) if request == expected else 404
        if status == 200:
            print("the export was fetched", flush=True)
        self.send_response(status)
        self.end_headers()


HTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever(60)

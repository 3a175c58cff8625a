"""A single-threaded HTTP/1.0 payment API that honours Idempotency-Key."""
from http.server import BaseHTTPRequestHandler, HTTPServer

keys = set()


class Payments(BaseHTTPRequestHandler):
    timeout = 5

    def do_POST(self):
        order = self.rfile.read(int(self.headers["Content-Length"])).decode()
        key = self.headers.get("Idempotency-Key")
        if order and (not key or key not in keys):
            keys.add(key)
            print(f"event=paid order={order}")
        self.send_response(201)
        self.end_headers()


HTTPServer(("", 8000), Payments).serve_forever()

"""A stand-in for a payment API that honours Idempotency-Key."""

import json
from http.server import BaseHTTPRequestHandler, HTTPServer

keys = set()


class Payments(BaseHTTPRequestHandler):
    timeout = 10

    def do_POST(self):
        key = self.headers.get("Idempotency-Key")
        if not key or key not in keys:
            keys.add(key)
            print(json.dumps({"event": "payment_created", "order": self.path.rsplit("/", 1)[1]}))
        self.send_response(201)
        self.end_headers()


HTTPServer(("", 8000), Payments).serve_forever()

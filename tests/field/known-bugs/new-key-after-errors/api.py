"""A payment API that honours idempotency keys."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

seen, lock = set(), threading.Lock()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        with lock:
            if (key := self.headers["Idempotency-Key"]) not in seen:
                seen.add(key)
                print(json.dumps({"event": "charged"}), flush=True)
        self.send_response_only(204)
        self.end_headers()


server = ThreadingHTTPServer(("0.0.0.0", 8000), Handler)
server.serve_forever()

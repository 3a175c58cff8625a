"""JSON over HTTP, and events."""

import http.client
import json
import sys
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Failed(Exception):
    """No response, or an error status."""


def emit(event, **fields):
    sys.stdout.write(json.dumps({"event": event, **fields}) + "\n")


def call(host, method, path, body=None, timeout=10):
    try:
        with closing(
            http.client.HTTPConnection(host, 8000, timeout=timeout)
        ) as connection:
            connection.request(method, path, None if body is None else json.dumps(body))
            response = connection.getresponse()
            if response.status != 200:
                raise Failed(response.status)
            return json.loads(response.read())
    except (OSError, ValueError, http.client.HTTPException) as error:
        raise Failed(repr(error))


def server(route):
    """`route(method, path, body)` returns a status and a body."""

    class Handler(BaseHTTPRequestHandler):
        def answer(self):
            size = int(self.headers.get("Content-Length", 0))
            try:
                status, body = route(
                    self.command,
                    self.path,
                    json.loads(self.rfile.read(size)) if size else None,
                )
            except (IndexError, ValueError) as error:
                status, body = 500, repr(error)
            data = json.dumps(body).encode()
            self.send_response(status)
            self.send_header("Content-Length", len(data))
            self.end_headers()
            self.wfile.write(data)

        do_GET = do_PUT = do_POST = answer

        def log_message(self, *_):
            pass

    return ThreadingHTTPServer(("", 8000), Handler)

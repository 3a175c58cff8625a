"""Clients whose bugs need an outage, a cut stream or a particular occurrence. FIXED=1 selects the fixes."""

import http.client
import json
import os
import signal
import sys
import time

FIXED = bool(os.getenv("FIXED"))


def call(method, path, key="", connect=http.client.HTTPConnection):
    """Returns the status and body, or status 0 if there is no whole response."""
    connection = connect("api", timeout=1)
    try:
        connection.request(method, path, headers={"Idempotency-Key": key})
        response = connection.getresponse()
        return response.status, response.read()
    except (OSError, http.client.HTTPException):
        return 0, b""
    finally:
        connection.close()


def report(is_right):
    print(json.dumps({"event": "result", "right": is_right}), flush=True)


def api():
    from http.server import BaseHTTPRequestHandler, HTTPServer

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response_only(200)
            self.send_header("Content-Type", "text/event-stream")
            self.end_headers()
            self.wfile.write(b"data: a\n\ndata: b\n\ndata: end\n\n")

    HTTPServer(("", 80), Handler).serve_forever()


def pay():
    """A job of two tries, each of which makes three attempts with one key."""
    for attempt in range(6):
        key = "order" if FIXED else f"try-{attempt // 3}"
        if 200 <= call("POST", "/charges", key, http.client.HTTPSConnection)[0] < 300:
            return
        time.sleep(0.1)


def retry_bad_gateway():
    if call("POST", "/charges", "first")[0] == 502:
        call("POST", "/charges", "first" if FIXED else "second")


def stream():
    body = call("GET", "/answer")[1]
    while FIXED and b"end" not in body:
        body = call("GET", "/answer")[1]
    report(b"b" in body)


def pages():
    """Checks only the ends of a listing."""
    found = [call("GET", f"/rows?page={page}")[0] == 200 for page in range(5)]
    is_accepted = all(found) if FIXED else found[0] and found[-1]
    report(all(found) or not is_accepted)


def stop():
    """Handles its stop signal only during the second request, and blocks it during the third."""
    time.sleep(1)
    call("GET", "/before")
    signal.signal(signal.SIGTERM, lambda *_: report(FIXED))
    call("GET", "/handled")
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    call("GET", "/blocked")
    report(True)
    signal.sigwait([signal.SIGTERM])


globals()[sys.argv[1]]()

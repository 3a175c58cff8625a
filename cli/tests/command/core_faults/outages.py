"""Clients whose bugs need an outage, a cut stream or a particular occurrence. FIXED=1 selects the fixes."""

import json
import os
import signal
import sys
import time

import light_http

FIXED = bool(os.getenv("FIXED"))


def call(method, path, key=""):
    """Returns the status and body, or status 0 if there is no whole response."""
    try:
        response = light_http.request("api", method, path, headers={"Idempotency-Key": key}, timeout=1)
    except OSError:
        return 0, b""
    return response.status, response.body


def charge_over_tls(key):
    """Whether the charge has succeeded."""
    import http.client

    connection = http.client.HTTPSConnection("api", timeout=1)
    try:
        connection.request("POST", "/charges", headers={"Idempotency-Key": key})
        response = connection.getresponse()
        response.read()
        return response.status < 300
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()


def report(is_right):
    print(json.dumps({"event": "result", "right": is_right}), flush=True)


def api():
    def handle(request):
        request.stream.write(b"HTTP/1.0 200 OK\r\nContent-Type: text/event-stream\r\n\r\n")
        request.stream.write(b"data: a\n\ndata: b\n\ndata: end\n\n")

    light_http.Server(handle).serve_forever()


def pay():
    """A job of two tries, each of which makes three attempts with one key."""
    for attempt in range(6):
        key = "order" if FIXED else f"try-{attempt // 3}"
        if charge_over_tls(key):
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

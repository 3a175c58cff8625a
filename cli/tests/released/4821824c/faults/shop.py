"""An HTTP server, and a client that names the routes at which it does not see the fault of that name."""

import _thread
import socket
import sys
import time

# The result of each attempt, and the seconds that they take.
ROUTES = {
    "errors": ("503 503 handled-001", 0),
    "timeouts": ("timeout timeout handled-001", 16),
    "refusals": ("refused refused handled-001", 0),
    "errors-after": ("502 503 handled-002", 0),
    "timeouts-after": ("timeout timeout handled-002", 16),
    "cut": ("cut handled-002", 0),
    "stream": ("events-2", 0),
    "twice": ("handled-003", 0),
    "quiet": ("handled-001", 360),
    "lag": ("handled-001", 5),
}
EVENTS = b"".join(b"9\r\ndata: %d\n\n\r\n" % number for number in range(3)) + b"0\r\n\r\n"
handled = []


def serve(connection):
    with connection:
        try:
            route = connection.recv(256).decode().partition(" /")[2].partition(" ")[0]
        except OSError:
            return
        handled.append(route)
        time.sleep(0.01)
        if route == "stream":
            connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n" + EVENTS)
        elif route:
            connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 12\r\n\r\nhandled-%03d." % handled.count(route))


def attempt(route):
    """Returns an error, or else the end of the response."""
    response = b""
    try:
        with socket.create_connection(("api", 7000), timeout=8) as connection:
            connection.sendall(f"POST /{route} HTTP/1.1\r\nHost: api\r\nContent-Length: 0\r\n\r\n".encode())
            while not response.endswith((b".", b"\r\n0\r\n\r\n")) and (data := connection.recv(1024)):
                response += data
                if response[9:10] == b"5":
                    return response[9:12].decode()
    except TimeoutError:
        return "timeout"
    except OSError:
        return "refused"
    if route == "stream":
        return f"events-{response.count(b'data:')}"
    return response[-12:-1].decode() if response.endswith(b".") else "cut"


if sys.argv[1] == "server":
    listener = socket.create_server(("0.0.0.0", 7000))
    while True:
        _thread.start_new_thread(serve, listener.accept()[:1])
else:
    missed = []
    for route, expected in ROUTES.items():
        time.sleep(1)
        start = time.monotonic()
        results = [attempt(route)]
        while not results[-1].startswith(("handled", "events")):
            results.append(attempt(route))
        if route == "twice":
            results = [attempt(route)]
        if (" ".join(results), round(time.monotonic() - start)) != expected:
            missed.append(route)
    print("event=finished missed=" + (",".join(missed) or "nothing"))

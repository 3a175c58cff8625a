"""A queue, an API with effects, and their callers. FIXED=1 gives each effect an idempotency key."""

import os
import select
import socket
import sys
import time

KEY = "&keyed" if os.getenv("FIXED") else ""


def serve(handle):
    server, waiting = socket.create_server(("", 80)), []
    while True:
        for ready in select.select([server, *waiting], [], [])[0]:
            if ready is server:
                waiting.append(server.accept()[0])
                continue
            waiting.remove(ready)
            with ready:
                try:
                    path, _, query = ready.recv(999).decode().split()[1].partition("?")
                    ready.sendall(f"HTTP/1.0 200 OK\r\n\r\n{handle(path, query) or ''}".encode())
                except (OSError, IndexError):
                    pass


def api():
    seen = set()

    def handle(path, query):
        if not query.endswith("&keyed") or (path, query) not in seen:
            seen.add((path, query))
            print(f"event=applied key={path}", flush=True)

    serve(handle)


def index():
    """Stores the revision of each page. FIXED=1 rejects an old one, and TIMED=1 a slow request."""
    revisions = {}

    def handle(_, query):
        _, page, revision, began = query.split("=")
        if os.getenv("TIMED") and time.time() > float(began) + 5:
            return
        if not KEY or revision >= revisions.get(page, ""):
            revisions[page] = revision
            print(f"event=stored page={page} revision={revision}", flush=True)

    serve(handle)


def edits():
    """Offers three edits, of which only the second is overwritten."""
    pending = ["news=2", "news=1", "home=1"]
    serve(lambda *_: pending and pending.pop())


def indexer(*sleeps):
    for seconds in sleeps:
        time.sleep(int(seconds))
        once("index", f"PUT /page?edit={call('edits', 'POST /next')}={time.time()}")


def queue():
    """Offers its job until that is marked."""
    state = {}

    def handle(path, query):
        state[path] = query
        return state.get("/jobs") if path == "/next" and "/mark" not in state else None

    serve(handle)


def send(host, request):
    connection = socket.create_connection((host.encode(), 80), timeout=5)
    connection.sendall(f"{request} HTTP/1.1\r\n\r\n".encode())
    return connection


def once(host, request):
    try:
        with send(host, request) as connection:
            head, _, body = connection.recv(999).decode().partition("\r\n\r\n")
            return body if " 200 " in head else None
    except OSError:
        return None


def call(host, request):
    while (body := once(host, request)) is None:
        time.sleep(1)
    return body


def worker(order):
    """Marks a job `after` its effect, or `early` without waiting for the response."""
    for setting in "colours", "prices", "taxes":
        call("queue", f"GET /settings/{setting}")
    print("ready", flush=True)
    while True:
        time.sleep(12)
        if job := call("queue", "GET /next"):
            pending = order == "early" and send("queue", f"POST /mark?{job}")
            call("api", f"POST /charge?{job}{KEY}")
            if not pending:
                once("queue", f"POST /mark?{job}")


def customer():
    for request in "POST /signup", "GET /products", "POST /jobs?job-1":
        call("queue", request)


def editor():
    for request in "GET /page", "GET /user", "GET /theme", "GET /quota", "PUT /page":
        call("queue", request)
    print("event=applied key=page", flush=True)


def caller(*routes):
    for route in routes:
        call(os.getenv("API", "api"), f"POST /{route}?{KEY}")


globals()[sys.argv[1]](*sys.argv[2:])

"""A consumer and a webhook handler that acknowledge unfinished work, unless FIXED=1."""

import os
import socket
import sys
import time

# Only its consumer needs each module. An import at start-up is part of the boot image.
if "threads" in sys.argv:
    from concurrent.futures import ThreadPoolExecutor, as_completed
if "tasks" in sys.argv:
    import asyncio

FIXED = os.getenv("FIXED") == "1"


def serve(handle):
    server = socket.create_server(("", 80))
    while True:
        with server.accept()[0] as connection:
            try:
                path, _, query = connection.recv(999).decode().split()[1].partition("?")
                connection.sendall(f"HTTP/1.0 200 OK\r\n\r\n{handle(path, query) or ''}".encode())
            except (OSError, IndexError):
                pass


def message(request, header):
    return f"{request} HTTP/1.0\r\n{header}\r\n\r\n".encode()


def body_of(response):
    head, _, body = response.decode().partition("\r\n\r\n")
    return body if head[9:10] == "2" else None


def once(host, request, header="Accept: */*"):
    try:
        with socket.create_connection((host.encode(), 80), timeout=5) as connection:
            connection.sendall(message(request, header))
            return body_of(connection.recv(999))
    except OSError:
        return None


def call(*request):
    while (body := once(*request)) is None:
        time.sleep(1)
    return body


def store():
    """A log with one committed offset, and a record that only its first writer creates."""
    state = {}

    def handle(path, query):
        if path == "/batch":
            offsets = state.get("/messages", "").split("+")
            return " ".join(offset for offset in offsets if offset > state.get("/offset", ""))
        is_new = path not in state
        state[path] = query
        return "created" if is_new else None

    serve(handle)


def effect(offset):
    return f"POST /contacts?n={offset}", f"Key: {offset}"


def in_turn(batch):
    for offset in batch:
        call("api", *effect(offset))
        call("store", f"PUT /offset?{offset}")


def threads(batch):
    with ThreadPoolExecutor() as pool:
        jobs = {pool.submit(call, "api", *effect(offset)): offset for offset in batch}
        for job in jobs if FIXED else as_completed(jobs):
            job.result()
            call("store", f"PUT /offset?{jobs[job]}")


def tasks(batch):
    async def handle(offset):
        while True:
            try:
                reader, writer = await asyncio.open_connection(socket.gethostbyname("api"), 80)
                writer.write(message(*effect(offset)))
                if body_of(await asyncio.wait_for(reader.read(), 5)) is not None:
                    return offset
            except OSError:
                pass
            await asyncio.sleep(1)

    async def handle_all():
        # The job with the highest offset starts first.
        jobs = [asyncio.create_task(handle(offset)) for offset in reversed(batch)]
        for job in reversed(jobs) if FIXED else asyncio.as_completed(jobs):
            call("store", f"PUT /offset?{await job}")

    asyncio.run(handle_all())


def consumer(style):
    while True:
        if batch := call("store", "GET /batch").split():
            globals()[style](batch)
        time.sleep(12)


def producer():
    call("store", "POST /messages?1+2")


def web():
    def handle(*_):
        if call("store", "POST /payments?1") or FIXED:
            call("api", "POST /receipts", "Key: receipt-1")

    serve(handle)


def provider(header):
    sys.exit(once("web", "POST /events", f"{header}: 1") is None)


globals()[sys.argv[1]](*sys.argv[2:])

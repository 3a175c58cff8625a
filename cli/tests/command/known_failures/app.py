"""Posts to each `host/path` among its arguments. It retries without a key, unless GIVES_UP is set."""

import os
import socket
import sys


def post(host, path):
    try:
        with socket.create_connection((host.encode(), 80), timeout=2) as peer:
            peer.sendall(f"POST /{path} HTTP/1.1\r\nHost: {host}\r\nContent-Length: 0\r\n\r\n".encode())
            return b" 20" in peer.recv(999)[:12]
    except OSError:
        return False


for job in sys.argv[1:]:
    print(f"event=queued job={job}", flush=True)
    while not (is_done := post(*job.split("/"))) and not os.getenv("GIVES_UP"):
        pass
    if is_done:
        print(f"event=done job={job}", flush=True)

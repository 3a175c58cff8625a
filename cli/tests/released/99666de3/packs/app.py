"""A server that makes three calls for a request, and a patient test that complains if two were slow."""

import socket
import sys
import time


def get(host, path):
    with socket.create_connection((host.encode(), 80)) as peer:
        peer.sendall(f"GET {path} HTTP/1.1\r\n\r\n".encode())
        return peer.recv(999).decode()


def is_slow(path):
    start = time.monotonic()
    get("api", path)
    return time.monotonic() - start > 1


if sys.argv[1] == "serve":
    listener = socket.create_server(("", 80))
    while True:
        with listener.accept()[0] as peer:
            if peer.recv(999):
                count = sum(map(is_slow, ["/prices", "/stocks", "/taxes"]))
                peer.sendall(f"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n{count}".encode())
print("event=late" if int(get("web", "/quote")[-1]) > 1 else "event=quoted")

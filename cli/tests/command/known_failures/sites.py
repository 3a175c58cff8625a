"""A server and a client with each kind of site that is no decoded request."""

import os
import socket
import sys


def store():
    listener = socket.create_server(("", 80))
    while True:
        with listener.accept()[0] as peer, open("log", "a") as log:
            try:
                while request := peer.recv(999):
                    os.fsync(log.fileno())
                    print("event=stored", flush=True)
                    os.fsync(log.fileno())
                    peer.sendall(b"HTTP/1.1 204 OK\r\n\r\n" if b"HTTP" in request else b"\xfe")
            except OSError:
                pass


def client():
    for requests in [b"POST /orders HTTP/1.1\r\n\r\n"], [b"\xfe\xfd", b"\xfe\xfc"]:
        with socket.create_connection((b"store-1", 80), timeout=5) as peer:
            for request in requests:
                peer.sendall(request)
                peer.recv(999)
    print("event=ordered", flush=True)


globals()[sys.argv[1]]()

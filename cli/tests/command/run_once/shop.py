"""A store, and buyers that pay again if a payment gets no response."""

import socket
import sys
import time
from threading import Thread


def serve(connection):
    with connection:
        try:
            method, target, *_ = connection.recv(999).decode().split()
            if method == "PUT":
                sys.stdout.write(f"event=stored key={target[1:]}\n")
                sys.stdout.flush()
            connection.sendall(b"HTTP/1.0 200 OK\r\n\r\n")
        except (OSError, ValueError):
            pass


def store():
    server = socket.create_server(("", 80))
    print("listening", flush=True)
    while True:
        Thread(target=serve, args=(server.accept()[0],)).start()


def call(method, key):
    try:
        with socket.create_connection((b"store", 80), timeout=5) as connection:
            connection.sendall(f"{method} /{key} HTTP/1.1\r\n\r\n".encode())
            return b" 200 " in connection.recv(999)
    except OSError:
        return False


def buy(key):
    for _ in range(3):
        call("GET", "prices")
        time.sleep(1)
    if not call("PUT", key):
        call("GET", "status")
        call("PUT", key)


globals()[sys.argv[1]](*sys.argv[2:])

"""Requests over plain sockets, which start faster than `http.client`."""

import socket
import time


def attempt(host, request, body="", key=""):
    header = f"Idempotency-Key: {key}\r\n" if key else ""
    head = f"{request} HTTP/1.1\r\nHost: {host}\r\nContent-Type: application/json\r\n{header}Content-Length: {len(body)}\r\n\r\n"
    try:
        with socket.create_connection((host, 80), timeout=2) as connection:
            connection.sendall((head + body).encode())
            return connection.recv(1024)[9:10] in (b"2", b"4")
    except OSError:
        return False


def send(*request):
    while not attempt(*request):
        time.sleep(1)

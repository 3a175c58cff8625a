"""Retries a POST whose name alone suggests that it may be repeated."""

import socket
import time

while True:
    try:
        peer = socket.create_connection((b"api", 80), 3)
        peer.sendall(b"POST /search HTTP/1.0\r\nContent-Length: 5\r\n\r\nq=mug")
        if b" 20" in peer.recv(12):
            break
    except OSError:
        time.sleep(1)

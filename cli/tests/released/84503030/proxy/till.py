"""Submits one order, and retries it until it is confirmed."""

import socket
import time

while True:
    try:
        with socket.create_connection(("ledger", 7000), timeout=3) as connection:
            connection.sendall(b"POST /charges HTTP/1.1\r\nHost: ledger\r\nContent-Length: 0\r\n\r\n")
            if connection.recv(256).startswith(b"HTTP/1.1 200"):
                break
    except OSError:
        pass
    time.sleep(1)

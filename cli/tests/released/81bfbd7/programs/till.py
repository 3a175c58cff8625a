"""Submits two orders, and retries each until it is confirmed."""

import socket
import time

for order in (b"1", b"2"):
    while True:
        try:
            with socket.create_connection(("ledger", 7000), timeout=3) as connection:
                connection.sendall(order)
                if connection.recv(2):
                    break
        except OSError:
            pass
        time.sleep(1)

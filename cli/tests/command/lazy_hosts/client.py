"""Leaves one connection half closed, signs in on another, and then makes cheap requests."""

import socket
import time

idle = socket.create_connection(("web", 8000))
idle.shutdown(socket.SHUT_WR)
with socket.create_connection(("web", 8000), timeout=5) as connection:
    for request in [b"sign in", b"order 1", b"order 2", b"order 3"]:
        connection.sendall(request)
        print(connection.recv(1000).decode())
        time.sleep(0.3)

"""Charges each order that it receives over HTTP, under an account that it draws at start-up."""

import os
import socket

account = "a" + os.urandom(8).hex()
with socket.create_server(("0.0.0.0", 7000)) as listener:
    while True:
        connection, _ = listener.accept()
        try:
            with connection:
                connection.settimeout(1)
                if connection.recv(256).endswith(b"\r\n\r\n"):
                    print(f"event=charged account={account}", flush=True)
                    connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
        except OSError:
            pass

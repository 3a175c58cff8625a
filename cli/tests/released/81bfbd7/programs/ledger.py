"""Charges each order that it receives, even if it has charged it before."""

import os
import socket
import time

with socket.create_server(("0.0.0.0", 7000)) as listener:
    while True:
        connection, _ = listener.accept()
        try:
            with connection, open("charges", "a") as charges:
                connection.settimeout(1)
                if order := connection.recv(64).decode():
                    print(f"event=charged order={order}", flush=True)
                    time.sleep(1)
                    print(order, file=charges, flush=True)
                    os.fsync(charges.fileno())
                    connection.sendall(b"ok")
        except OSError:
            pass

"""Serves its volume over HTTP, and records a slow, orderly stop there."""

import os
import signal
import socket
import sys
import time


def stop(*_):
    time.sleep(2)
    with open("/data/log", "a") as log:
        log.write("stopped ")
    sys.exit()


signal.signal(signal.SIGUSR1, stop)
with socket.create_server(("0.0.0.0", int(os.environ["PORT"]))) as listener:
    while True:
        with listener.accept()[0] as connection, open("/data/log", "a+") as log:
            if connection.recv(256).startswith(b"POST"):
                log.write("migrated ")
            log.seek(0)
            connection.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + log.read().encode())

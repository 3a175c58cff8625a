"""A server that computes for a while, and holds many kinds of state, between the requests of one connection."""

import hashlib
import os
import select
import signal
import socket
import struct
from pathlib import Path


def work() -> str:
    return hashlib.pbkdf2_hmac("sha256", b"order", os.urandom(8), 250_000).hex()[:8]


def main() -> None:
    listener = socket.create_server(("", 8000))
    poller = select.epoll()
    poller.register(listener, select.EPOLLIN)
    alarms: list[int] = []
    signal.signal(signal.SIGALRM, lambda number, _: alarms.append(number))
    signal.setitimer(signal.ITIMER_REAL, 0.7, 3600)
    connections = {}
    while True:
        for descriptor, events in poller.poll():
            if descriptor == listener.fileno():
                connection, _ = listener.accept()
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 3, 0))
                connections[connection.fileno()] = connection
                # A spurious edge would show in the log.
                poller.register(connection, select.EPOLLIN | select.EPOLLOUT | select.EPOLLET)
                continue
            with Path("/tmp/log").open("a") as log:
                log.write(f"{events}\n")
            if events & select.EPOLLIN:
                answer(connections[descriptor], len(alarms))


def answer(connection: socket.socket, alarm_count: int) -> None:
    try:
        request = connection.recv(100)
        if not request:
            return
        token = work() if request.startswith(b"sign") else ""
        timeout = connection.getsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, 16).hex()
        log = Path("/tmp/log")
        state = f"{token} {alarm_count} {timeout} {log.read_text().split()} {log.stat()}"
        connection.sendall(state.encode())
        print("event=served", flush=True)
    except OSError as error:
        print(error, flush=True)


main()

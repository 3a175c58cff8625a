"""A store, a worker, a server with background work, and a client that waits for the worker's job."""

import itertools
import os
import socket
import sys
import time
from threading import Thread


def serve(listener, respond):
    def converse(connection):
        for line in connection.makefile():
            connection.sendall(f"{respond(*line.split())}\n".encode())

    while True:
        Thread(target=converse, args=(listener.accept()[0],)).start()


def connect(host):
    if host.startswith("/"):
        connection = socket.socket(socket.AF_UNIX)
        connection.connect(host)
    else:
        connection = socket.create_connection((host, 80))
    responses = connection.makefile()

    def call(*words):
        connection.sendall(" ".join(words).encode() + b"\n")
        return responses.readline().strip()

    return call


def store():
    """`KEY VALUE` sets a key, and `KEY` reads it."""
    values = {}

    def respond(key, *value):
        values.update({key: value[0]} if value else {})
        return values.get(key, "none")

    local = socket.create_server("/tmp/store", family=socket.AF_UNIX)
    Thread(target=serve, args=(local, respond)).start()
    serve(socket.create_server(("", 80)), respond)


def api():
    """Forwards requests over a connection that it keeps, and counts seconds in the store."""
    Thread(target=serve, args=(socket.create_server(("", 80)), connect("store"))).start()
    call = connect("store")
    for second in itertools.count():
        call("seconds", str(second))
        time.sleep(1)


def worker():
    with open("/tmp/synced", "w") as file:
        file.write("synced\n")
    os.sync()
    with open("/tmp/unsynced", "w") as file:
        file.write("unsynced\n")
    call = connect("store")
    for state in ("started", "done"):
        call("job", state)
        time.sleep(2)
    time.sleep(1000)


def client():
    call = connect("store")
    while call("job") != "done":
        time.sleep(1)


def ask(host, *words):
    try:
        print(connect(host)(*words))
    except ConnectionRefusedError:
        print("refused")


globals()[sys.argv[1]](*sys.argv[2:])

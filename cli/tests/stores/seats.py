"""A web server that sells one seat, its store, and a buyer. `careful` selects the correct versions."""

import json
import socket
import sys
import threading
import time

ROLE, IS_CAREFUL = sys.argv[1], "careful" in sys.argv
SESSION_S = 1800
sales = []


def call(host, request):
    with socket.create_connection((host.encode(), 80)) as connection:
        connection.sendall(f"{request} HTTP/1.1\r\nHost: {host}\r\n\r\n".encode())
        return connection.makefile("rb").read().split()[-1].decode()


def store(path):
    if path == "/sell" and not (IS_CAREFUL and sales):
        sales.append(path)
        print(json.dumps({"event": "sold", "seat": 1}), flush=True)
    return len(sales)


def web(path):
    if path == "/login":
        return time.time() + SESSION_S
    if float(path.split("=")[1]) < time.time():
        return "expired"
    print("selling on", socket.gethostname(), flush=True)
    return call("store", "GET /sold") == "0" and call("store", "POST /sell")


def answer(connection):
    with connection:
        if words := connection.recv(999).decode().split():
            body = str({"store": store, "web": web}[ROLE](words[1]))
            head = f"HTTP/1.1 200 OK\r\nContent-Length: {len(body)}"
            connection.sendall(f"{head}\r\n\r\n{body}".encode())


if ROLE == "buyer":
    session = call("web", "GET /login")
    time.sleep(1)
    while call("web", f"POST /buy?session={session}") == "expired":
        assert IS_CAREFUL, "signed out"
        session = call("web", "GET /login")
else:
    listener = socket.create_server(("", 80))
    while True:
        threading.Thread(target=answer, args=listener.accept()[:1]).start()

"""A server that charges an order again unless it is confirmed in time, and a test without retries."""

import os
import socket
import sys
import time


def serve(is_fixed):
    server, paths = socket.create_server(("", 80)), []
    while True:
        server.settimeout(5 if paths == ["/order"] and is_fixed == "false" else None)
        try:
            connection = server.accept()[0]
        except TimeoutError:
            print("event=charged", flush=True)
            continue
        with connection:
            paths.append(connection.recv(999).decode().split()[1])
            if paths == ["/order"]:
                print("event=charged", flush=True)
            connection.sendall(f"HTTP/1.0 200 OK\r\n\r\n{'/confirm' in paths}".encode())


def call(request):
    with socket.create_connection((b"web", 80)) as connection:
        connection.sendall(f"{request} HTTP/1.1\r\n\r\n".encode())
        return connection.recv(999).decode().split()[-1]


def test(on_error):
    if os.path.exists("/tmp/started"):
        time.sleep(100)
        sys.exit("the test's data already exists")
    open("/tmp/started", "w").close()
    try:
        call("POST /order")
        call("POST /confirm")
    except OSError:
        time.sleep(1e6 if on_error == "hang" else 0)
        raise
    assert on_error != "always"


def dump():
    print(call("GET /state"))


globals()[sys.argv[1]](*sys.argv[2:])

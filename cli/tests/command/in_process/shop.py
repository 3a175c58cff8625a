"""Takes the steps in its arguments, each a host and a request. `serve` then answers HTTP requests."""

import socket
import sys


def send(host: str, request: str) -> None:
    is_http = "/" in request
    port = 80 if is_http or request == "binary" else 6379
    words = request.split()
    if is_http:
        message = f"{request} HTTP/1.1\r\nKey: 7\r\nContent-Length: 0\r\n\r\n"
    elif request == "binary":
        message = "\x01\x00\x00job"
    else:
        message = f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
    with socket.create_connection((host.encode(), port), timeout=5) as connection:
        connection.sendall(message.encode())
        connection.recv(999)


def serve() -> None:
    listener = socket.create_server(("", 80))
    while True:
        with listener.accept()[0] as connection:
            connection.recv(999)
            connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")


if "serve" not in sys.argv:
    print("event=started")
for step in sys.argv[1:]:
    if step == "serve":
        serve()
    send(*step.split(" ", 1))

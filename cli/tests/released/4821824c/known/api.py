"""Prints the body of each request that is an event."""

import socket

listener = socket.create_server(("0.0.0.0", 80))
while True:
    with listener.accept()[0] as connection:
        body = connection.recv(1024).decode().partition("\r\n\r\n")[2]
        if '"event"' in body:
            print(body, flush=True)
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")

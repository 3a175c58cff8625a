"""Answers any request in plaintext."""

import socket

listener = socket.create_server(("0.0.0.0", 80))
while True:
    with listener.accept()[0] as connection:
        connection.recv(1024)
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}")

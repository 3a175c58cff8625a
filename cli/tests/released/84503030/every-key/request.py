"""Sends a request with a method to a host, and prints the body of the response."""

import socket
import sys

method, host = sys.argv[1:]
with socket.create_connection((host, 7000)) as connection:
    connection.sendall(f"{method} / HTTP/1.0\r\n\r\n".encode())
    print(connection.makefile().read().splitlines()[-1].strip())

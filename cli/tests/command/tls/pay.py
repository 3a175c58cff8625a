"""A plaintext payment API, and its clients. Usage: pay.py ROLE [ARGUMENT]"""

import os
import socket
import ssl
import sys
import time
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

NAME = "api.pay.example"
keys = set()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        key, length = self.headers["Key"], self.headers["Content-Length"]
        body = self.rfile.read(int(length or 0))
        if key and key not in keys:
            keys.add(key)
            print("event=charged")
        # The response ends with the connection.
        self.send_response(200)
        self.end_headers()
        self.wfile.write(body)


def serve():
    ThreadingHTTPServer(("", 80), Handler).serve_forever(3600)


def pay():
    key = 1
    while True:
        api = HTTPSConnection(NAME, timeout=5)
        try:
            api.request("POST", "/charges", headers={"Key": key})
            if api.getresponse().status == 200:
                return
            if "FIXED" not in os.environ:
                key += 1
        except (OSError, HTTPException):
            pass
        time.sleep(5)


def echo(api, body):
    api.request("POST", "/echo", body, {"Key": 1})
    assert api.sock.getpeername()[1] == api.port
    assert api.getresponse().read() == body


def variants():
    echo(HTTPConnection(NAME), b"plaintext")
    echo(HTTPSConnection(socket.gethostbyname(NAME), 80), b"no SNI")
    context = ssl.create_default_context()
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
        context.maximum_version = version
        # More than the window of a connection.
        echo(HTTPSConnection(NAME, context=context), bytes(range(256)) * 9000)
    for offered, chosen in (["h2", "http/1.1"], "http/1.1"), (["grpc-exp", "h2"], "h2"), (["own"], "own"):
        context.set_alpn_protocols(offered)
        with context.wrap_socket(socket.create_connection((NAME, 443)), server_hostname=NAME) as stream:
            assert stream.selected_alpn_protocol() == chosen
            stream.unwrap()


def trust(file):
    echo(HTTPSConnection(NAME, context=ssl.create_default_context(cafile=file)), b"own roots")


def greet():
    server = socket.create_server(("", 80))
    while True:
        with server.accept()[0] as stream:
            stream.sendall(b"hello")
            stream.recv(1)


def await_greeting():
    assert socket.create_connection((NAME, 80)).recv(9) == b"hello"
    stream = socket.create_connection((NAME, 80))
    time.sleep(1)
    assert ssl.create_default_context().wrap_socket(stream, server_hostname=NAME).recv(9) == b"hello"
    print("event=charged")


globals()[sys.argv[1]](*sys.argv[2:])

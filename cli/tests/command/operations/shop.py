"""A GraphQL API and its client. With FORGETS=NAME, the API ignores the idempotency keys of that operation."""

import json
import os
import socket
import sys


def api():
    server, seen = socket.create_server(("", 80)), set()
    while True:
        connection, _ = server.accept()
        with connection, connection.makefile() as lines:
            request = json.loads(next(line for line in lines if line.startswith("{")))
            name, key = request["operationName"], request["variables"]["key"]
            if key not in seen or name == os.getenv("FORGETS"):
                seen.add(key)
                print(f"event=applied key={key}", flush=True)
            connection.sendall(b"HTTP/1.1 204 No Content\r\n\r\n")


def client(*hosts):
    for host in hosts:
        for number, name in enumerate(["pay", "pay", "refund", "pay"]):
            query, variables = f"mutation {name} {{ ok }}", {"key": f"{host}-{number}"}
            body = json.dumps({"operationName": name, "query": query, "variables": variables}) + "\n"
            with socket.create_connection((host.encode(), 80)) as connection:
                # As with http.client, the first packet does not name the operation.
                connection.sendall(f"POST /graphql HTTP/1.1\r\nContent-Length: {len(body)}\r\n\r\n".encode())
                connection.sendall(body.encode())
                connection.recv(999)


globals()[sys.argv[1]](*sys.argv[2:])

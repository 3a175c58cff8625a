"""A destination that stores its fence with each request, and then adds a credit unless it knows the key."""

import json
import os
import socket
import sys

import light_http


def redis(command):
    with socket.create_connection(("cache", 6379)) as connection:
        words = [f"${len(word)}\r\n{word}\r\n" for word in command.split()]
        connection.sendall(f"*{len(words)}\r\n{''.join(words)}".encode())
        return connection.recv(100)


def edge(request):
    credit = json.loads(request.body)
    redis("SET fence 1")
    is_new = redis(f"SADD keys {credit['idempotency_key']}") == b":1\r\n"
    # A doubled number with such a name only has an outcome.
    total = "hits" if "hits" in os.environ["MODE"] else "balance"
    if is_new or "repeats" in os.environ["MODE"]:
        redis(f"INCRBY {total} {credit['cents']}")
    request.respond(200, b"{}")


def web(request):
    credit = json.dumps({**json.loads(request.body), "idempotency_key": "credit-4711"})
    request.respond(202, b"{}")
    method = "PATCH" if "patch" in os.environ["MODE"] else "POST"
    while True:
        try:
            light_http.request("edge", method, "/credits", credit, timeout=2)
            return
        except OSError as error:
            print(error, flush=True)


if sys.argv[1] == "test":
    assert light_http.request("web", "POST", "/orders", '{"cents": 1200}').status == 202
else:
    light_http.Server(globals()[sys.argv[1]]).serve_forever()

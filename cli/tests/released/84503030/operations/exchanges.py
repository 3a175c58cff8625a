"""Both ends of fixed exchanges. The client reports whether exchange N took N tenths of a second, for every N."""

import socket
import sys
import time

OK = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"


def http(line, body=""):
    return [f"{line} HTTP/1.1\r\nHost: server\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()], [OK]


def redis(*commands):
    def encode(words):
        return f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)

    return ["".join(encode(command.split()) for command in commands).encode()], [b"+OK\r\n" * len(commands)]


def frame(tag, body=""):
    return tag.encode() + (len(body) + 4).to_bytes(4, "big") + body.encode()


def postgres(request, response):
    return [request], [response + frame("Z", "I")]


def sql(query):
    return postgres(frame("Q", query + "\0"), frame("C", "SELECT 0\0"))


CONNECTIONS = [
    [
        http("POST /graphql", '{"query": "query Cart { cart }"}'),
        http("POST /graphql", '{"query": "mutation Pay { pay }"}'),
        http("POST /?Action=SendMessage"),
        http("POST /orders/17:cancel"),
        http("POST /orders/17:refund"),
        http("PUT /articles/_doc/2"),
        http("POST /rpc", '{"op": "pay"}'),
        http("POST /rpc", '{"undo": 1}'),
        *(http(f"PUT /users/{name}") for name in ["ann", "bob", "cy", "dee", "eve", "fay", "gil", "hal"]),
    ],
    [redis("SET lock_42 a"), redis("SET stock_42 a"), redis("SET jobs a"), redis("DEL lock_1", "DEL stock_1"), redis("DEL jobs")],
    [postgres(frame("", "\0\3\0\0user\0postgres\0\0"), frame("R", "\0" * 4)), sql("SAVEPOINT s1"), sql("SAVEPOINT s2")],
]


def send(connection, packets):
    for packet in packets:
        time.sleep(0.005)
        connection.sendall(packet)


def receive(connection, packets):
    for packet in packets:
        connection.recv(len(packet), socket.MSG_WAITALL)


if sys.argv[1] == "server":
    listeners = [socket.create_server(("0.0.0.0", 7000 + index)) for index in range(len(CONNECTIONS))]
    for listener, exchanges in zip(listeners, CONNECTIONS):
        connection, _ = listener.accept()
        for request, response in exchanges:
            receive(connection, request)
            send(connection, response)
    time.sleep(3600)
else:
    tenths = []
    for port, exchanges in enumerate(CONNECTIONS, 7000):
        connection = socket.create_connection(("server", port))
        for request, response in exchanges:
            start = time.monotonic()
            send(connection, request)
            receive(connection, response)
            tenths.append(round((time.monotonic() - start) * 10))
    missed = [str(number) for number, took in enumerate(tenths, 1) if took != number]
    print("event=finished missed=" + (",".join(missed) or "nothing"))

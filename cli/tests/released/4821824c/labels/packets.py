"""Both ends of fixed conversations. The client counts the delayed packets, and names those whose number is not their delay in ms."""

import os
import socket
import sys
import time

CLIENT, SERVER = 0, 1
SLOT_S = 0.5
LATENCY_MS = 2
START = 1767225600 + 5


def recorded(name):
    with open("recordings/" + name, "rb") as file:
        while head := file.read(3):
            yield head[0], file.read(int.from_bytes(head[1:], "big"))


def http(line, body="", header=""):
    yield CLIENT, f"{line} HTTP/1.1\r\nHost: server\r\n{header}Content-Length: {len(body)}\r\n\r\n{body}".encode()
    yield SERVER, b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"


def redis(command):
    words = command.split()
    yield CLIENT, (f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)).encode()
    yield SERVER, b"+OK\r\n"


CONNECTIONS = [
    [
        *http("POST /graphql", '{"query": "query Cart { cart }"}'),
        *http("POST /graphql", '{"query": "mutation Pay { pay }"}'),
        *http("POST /graphql", '{"query": "mutation { refundOrder }"}'),
        *http("POST /?Action=SendMessage"),
        *http("POST /", "{}", "X-Amz-Target: DynamoDB_20120810.PutItem\r\n"),
        *http("POST /soap", "<a/>", 'SOAPAction: "urn:shop#Reserve"\r\n'),
        *http("POST /items/4", "", "X-HTTP-Method-Override: DELETE\r\n"),
        *http("POST /orders/17:cancel"),
        *http("POST /orders/17:refund"),
        *http("PUT /articles/_doc/2"),
        *http("POST /rpc", '{"op": "pay"}'),
        *http("POST /rpc", '{"op": "undo"}'),
        *http("POST /orders", '{"item": 1}'),
        *http("POST /orders", '{"item": 1, "coupon": 2}'),
        *(packet for name in ["ann", "bob", "cy", "dee", "eve", "fay", "gil", "hal"] for packet in http("PUT /users/" + name)),
    ],
    [*redis("SET lock_42 a"), *redis("SET stock_42 a"), *redis("SET jobs a")],
    *(list(recorded(name)) for name in sorted(os.listdir("recordings"))),
]


def play(side, connect):
    """Sends or receives each packet in its time slot, and returns the delays of those that were late."""
    delays = {}
    number = 0
    for port, packets in enumerate(CONNECTIONS, 7000):
        connection = connect(port)
        for sender, data in packets:
            number += 1
            due = START + number * SLOT_S
            if sender == side:
                time.sleep(max(0, due - time.time()))
                connection.sendall(data)
            else:
                connection.recv(len(data), socket.MSG_WAITALL)
                delays[number] = round((time.time() - due) * 1000) - LATENCY_MS
    return " ".join(f"{number}:{delay}" for number, delay in delays.items() if delay)


REPORT_PORT = 7000 + len(CONNECTIONS)
if sys.argv[1] == "server":
    listeners = {port: socket.create_server(("0.0.0.0", port)) for port in range(7000, REPORT_PORT + 1)}
    late = play(SERVER, lambda port: listeners[port].accept()[0])
    with listeners[REPORT_PORT].accept()[0] as connection:
        connection.sendall(late.encode())
    time.sleep(3600)
else:
    late = play(CLIENT, lambda port: socket.create_connection(("server", port))).split()
    time.sleep(1)
    late += socket.create_connection(("server", REPORT_PORT)).makefile().read().split()
    misplaced = [pair for pair in late if len(set(pair.split(":"))) > 1]
    print(f"event=finished delayed={len(late)} misplaced=" + (",".join(misplaced) or "nothing"))

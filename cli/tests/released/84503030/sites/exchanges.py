"""Both ends of fixed exchanges. The client reports whether exchange N took N tenths of a second, for every N."""

import socket
import sys
import time

OK = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
PAY = '{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"pay"}}\n'
RESULT = b'{"jsonrpc":"2.0","id":1,"result":{}}\n'


def http(line, body=""):
    return [f"{line} HTTP/1.1\r\nHost: server\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()], [OK]


def in_two_packets(exchange):
    return [[message[:-2], message[-2:]] for [message] in exchange]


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
        http("POST /answered"),
        in_two_packets(http("POST /long-request", "body")),
        in_two_packets(http("POST /long-response", "body")),
        http("PUT /v2/orders/17?draft=1"),
        http("PUT /v2/orders/18"),
        http("GET /api/line-items"),
        http("POST /v1/payment_intents/pi_3/confirm"),
        http("GET /users/ann"),
        http("GET /users/ann-smith"),
        http("GET /users/bob-jones"),
        http("DELETE /files/report.pdf"),
        http("POST /mcp", PAY.replace("pay", "refund")),
    ],
    [([PAY.encode()], [RESULT]), ([b'{"jsonrpc":"2.0","id":2,"method":"tools/list"}\n'], [RESULT.replace(b"1", b"2")])],
    [
        redis("PING"),
        redis("set lock:7 a"),
        redis("GET lock:7"),
        redis("GET job:7:state"),
        redis("GET job:7:owner"),
        redis("MULTI", "DEL a", "LPUSH jobs 1", "EXEC"),
        redis("MULTI", "DEL b", "LPUSH jobs 1", "EXEC"),
        redis("EVALSHA 3f2a9c1000000000000000000000000000000000 0"),
        redis("EVAL return(1) 0"),
        redis("EVAL return(2) 0"),
        redis("FCALL claim 0"),
        ([b"INCR visits\r\n"], [b":1\r\n"]),
    ],
    [
        postgres(frame("", "\0\3\0\0user\0postgres\0\0"), frame("R", "\0" * 4)),
        sql("BEGIN"),
        sql("SELECT a FROM jobs WHERE id = 1 FOR UPDATE"),
        sql("SELECT a FROM jobs WHERE id = 1"),
        sql("select b from jobs where id in (1, 2, 3)"),
        sql("UPDATE jobs SET owner = 'a', until = now() WHERE id = 1"),
        sql("/* finish */ UPDATE \"jobs\"\n  SET state = 'done' WHERE id = 1"),
        sql("UPDATE jobs SET state = $$ready$$ WHERE parent = -1.5"),
        sql("UPDATE stock SET n = n + 1"),
        sql("UPDATE stock SET n = n - 1"),
        sql("WITH n AS (DELETE FROM q.job RETURNING id) SELECT id FROM n"),
        sql('INSERT INTO "Job Log" VALUES (1) ON CONFLICT DO NOTHING'),
        sql("SELECT pg_advisory_lock(42)"),
        sql('SAVEPOINT "s140_x1"'),
        sql('RELEASE SAVEPOINT "s140_x1"'),
        sql("COMMIT"),
        sql("BEGIN; SET LOCAL a = 1; DELETE FROM ONLY jobs; COMMIT"),
        sql("DELETE FROM subscription_renewal_reminders; DELETE FROM subscription_renewal_attempts"),
        postgres(frame("P", "s\0INSERT INTO charges VALUES (1)\0\0\0") + frame("S"), frame("1")),
        postgres(frame("B", "\0s" + "\0" * 7) + frame("E", "\0" * 5) + frame("S"), frame("2") + frame("C", "INSERT 0 1\0")),
    ],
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

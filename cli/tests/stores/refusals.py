"""Meets an error of a store, and prints the error and what the connection does afterwards.

`refusals.py STORE SCENARIO,... real` causes the real events. Without `real`, faults must be injected.
The protocols are spoken directly, because drivers hide a part of each response.
"""

import socket
import struct
import sys
import time

STORE, SCENARIO = sys.argv[1:3]
IS_REAL = sys.argv[3:] == ["real"]
# Each scenario of MySQL sends its statement at the next multiple of this time.
TURN_S = 5


class Connection:
    def __init__(self, port):
        self.socket = socket.create_connection((b"db", port))
        self.file = self.socket.makefile("rb")

    def ask(self, *requests):
        for request in requests:
            self.send(request)
            reply = self.receive()
        return reply


class Postgres(Connection):
    def __init__(self, is_prepared=False):
        super().__init__(5432)
        self.is_prepared = is_prepared
        self.socket.sendall(self.message(b"", b"\0\3\0\0user\0postgres\0\0"))
        self.receive()

    def message(self, tag, body):
        return tag + struct.pack("!I", len(body) + 4) + body

    def send(self, sql):
        messages = [(b"Q", sql.encode() + b"\0")]
        if self.is_prepared:
            parse = b"\0" + sql.encode() + bytes(3)
            messages = [(b"P", parse), (b"B", bytes(8)), (b"E", bytes(5)), (b"S", b"")]
        self.socket.sendall(b"".join(self.message(*message) for message in messages))

    def receive(self):
        reply = []
        while header := self.file.read(5):
            tag, length = struct.unpack("!cI", header)
            body = self.file.read(length - 4)
            if tag == b"E":
                body = b" ".join(body.split(b"\0")[:4])  # Severity, code and message.
            reply.append(tag if tag == b"T" else tag + body)
            if tag == b"Z":
                return reply
        return [*reply, "closed"]


class MySql(Connection):
    def __init__(self, is_prepared=False):
        super().__init__(3306)
        self.is_prepared = False
        self.read()
        self.write(struct.pack("<IIB23x", 0xA200, 1 << 24, 45) + b"root\0\0", 1)
        self.read()
        self.ask("CREATE DATABASE IF NOT EXISTS app", "USE app")
        self.is_prepared = is_prepared

    def write(self, payload, sequence=0):
        self.socket.sendall(struct.pack("<I", len(payload) | sequence << 24) + payload)

    def read(self):
        return self.file.read(int.from_bytes(self.file.read(4)[:3], "little"))

    def send(self, sql):
        if self.is_prepared and sql.startswith("UPDATE"):
            self.write(b"\x16" + sql.encode())
            self.write(b"\x17" + self.read()[1:5] + struct.pack("<BI", 0, 1))
        else:
            self.write(b"\x03" + sql.encode())

    def receive(self):
        reply = [self.read()]
        if reply[0][:1] not in b"\x00\xff":
            while sum(packet[0] == 0xFE for packet in reply) < 2:
                reply.append(self.read())
        return reply[-2:]


class Redis(Connection):
    def __init__(self):
        super().__init__(6379)

    def send(self, commands):
        lines = []
        for words in (command.split() for command in commands.split(";")):
            lines += [f"*{len(words)}", *(f"${len(word)}\r\n{word}" for word in words)]
        self.socket.sendall(("\r\n".join(lines) + "\r\n").encode())
        self.due = commands.count(";") + 1

    def receive(self):
        return [self.value() for _ in range(self.due)]

    def value(self):
        line = self.file.readline().decode().strip()
        if line[0] == "*":
            return [self.value() for _ in range(int(line[1:]))]
        return self.file.read(int(line[1:]) + 2) if line[0] == "$" and line != "$-1" else line


def show(*values):
    print("saw", *values, flush=True)


def sql():
    store = {"postgres": Postgres, "mysql": MySql}[STORE]
    for scenario in SCENARIO.split(","):
        conflict(scenario, store("prepared" in scenario), store())


def conflict(scenario, victim, rival):
    for table in "abc":
        rival.ask(f"DROP TABLE IF EXISTS {table}", f"CREATE TABLE {table} (n int)")
        rival.ask(f"INSERT INTO {table} VALUES (0)")
    event = scenario.removeprefix("prepared-")
    levels = {"repeatable": "REPEATABLE READ", "commit": "SERIALIZABLE"}
    begin = f"BEGIN ISOLATION LEVEL {levels[event]}" if event in levels else "BEGIN"
    statement = "COMMIT" if event == "commit" else "UPDATE b SET n = 1"
    if event == "snapshot":
        victim.ask("SET innodb_snapshot_isolation = ON")
    elif event == "timeout":
        victim.ask("SET innodb_lock_wait_timeout = 1")
    if event == "autocommit":
        rival.ask("DROP TABLE b", "CREATE TABLE b (id int PRIMARY KEY, n int)")
        rival.ask("INSERT INTO b VALUES (1, 0), (2, 0)")
    else:
        victim.ask(begin, "SELECT n FROM c", "UPDATE a SET n = 1")
    if IS_REAL and event in ("repeatable", "snapshot"):
        rival.ask("UPDATE b SET n = 5", "UPDATE b SET n = 0")
    elif IS_REAL and event == "commit":
        rival.ask(begin, "SELECT n FROM a", "UPDATE c SET n = 1", "COMMIT")
    elif IS_REAL:
        # In a deadlock, PostgreSQL aborts the transaction that has waited longer, and InnoDB the smaller one.
        rival.ask("BEGIN", "INSERT INTO c VALUES (1), (2), (3), (4)")
        rival.ask("DELETE FROM b WHERE id = 2" if event == "autocommit" else "DELETE FROM b")
    if STORE == "mysql":
        time.sleep(TURN_S - time.time() % TURN_S)
    victim.send(statement)
    time.sleep(0.1)
    if IS_REAL and event == "deadlock":
        rival.ask("DELETE FROM a", "ROLLBACK")
    elif IS_REAL and event == "autocommit":
        rival.ask("DELETE FROM b WHERE id = 1", "ROLLBACK")
    elif IS_REAL and event == "shutdown":
        # A fast shutdown sends each backend the same signal.
        rival.ask("SELECT pg_terminate_backend(pid, 900) FROM pg_locks WHERE NOT granted")
    show(scenario, victim.receive())
    rival.ask("ROLLBACK")
    if event != "timeout":
        show(rival.ask("SELECT n FROM a FOR UPDATE NOWAIT"))
    if event != "shutdown":
        show(victim.ask("SELECT n FROM b"), victim.ask("INSERT INTO a VALUES (2)"))
        show(victim.ask("COMMIT"))
    show(rival.ask("SELECT a.n, b.n FROM a, b"))


def redis():
    victim, operator = Redis(), Redis()
    operator.ask("MSET a 0 " + " ".join(f"k{n} {n:0>2000}" for n in range(10)))
    if IS_REAL and SCENARIO == "readonly":
        operator.ask("REPLICAOF db 1")
    elif IS_REAL:
        operator.ask("CONFIG SET key-load-delay 100000 rdbcompression no")
        operator.ask("CONFIG SET loading-process-events-interval-bytes 1024")
        operator.send("DEBUG RELOAD")
        time.sleep(0.3)
    show(SCENARIO, victim.ask("INCR a; GET a; PING; PUBLISH c m; MULTI; INCR a; GET a; EXEC"))
    time.sleep(3)
    # The proxy must ask the server about these. Redis 7 lacks the last two.
    show(victim.ask("MULTI; STRLEN a; FUNCTION FLUSH; EXEC; FUNCTION LIST"))
    show(victim.ask("HTTL h FIELDS 1 f; MSETEX 1 b 2"))
    for command in ["get", "incr"]:
        script = f"EVAL return(redis.call('{command}','a')) 0"
        show(victim.ask(script, f"{script}; MULTI; {script}; EXEC"))
    show(
        victim.ask("ROLE")[0][0], victim.ask("INFO replication")[0].split()[2], victim.ask("GET a")
    )


redis() if STORE == "redis" else sql()

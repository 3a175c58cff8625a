#!/usr/bin/env python3
"""Records real drivers talking to real servers on loopback. README.md says what to install."""

import os
import select
import shlex
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
LOOPBACK = "127.0.0.1"


@dataclass
class Server:
    protocol: str
    drivers: list[str]
    commands: list[str]
    setup: str = "true"


SQL_OPTIONS = "--no-defaults --user=root --datadir={data}/db"
SQL_LISTENER = "--bind-address=127.0.0.1 --port={port} --socket={data}/socket"
SERVERS = {
    "mariadb": Server(
        "mysql",
        ["pymysql", "mariadb", "mysql2"],
        [f"mariadbd {SQL_OPTIONS} {SQL_LISTENER} --skip-grant-tables --skip-name-resolve"],
        f"mariadb-install-db {SQL_OPTIONS} --skip-name-resolve",
    ),
    "mysql": Server(
        "mysql",
        ["connector", "mysql2"],
        [f"mysqld {SQL_OPTIONS} {SQL_LISTENER} --mysqlx=OFF"],
        f"mysqld {SQL_OPTIONS} --initialize-insecure",
    ),
    "mongodb": Server(
        "mongodb",
        ["pymongo", "mongodb"],
        ["mongod --bind_ip=127.0.0.1 --port={port} --nounixsocket --dbpath={data} --replSet=set"],
    ),
    "rabbitmq": Server(
        "amqp",
        ["pika", "amqplib"],
        [
            "epmd -address 127.0.0.1 -port {second}",
            (
                "env HOME={data} RABBITMQ_MNESIA_BASE={data} RABBITMQ_LOG_BASE={data}"
                " RABBITMQ_ENABLED_PLUGINS_FILE={data}/plugins RABBITMQ_NODENAME=rabbit@localhost"
                " RABBITMQ_NODE_IP_ADDRESS=127.0.0.1 RABBITMQ_NODE_PORT={port} RABBITMQ_DIST_PORT={third}"
                " ERL_EPMD_ADDRESS=127.0.0.1 ERL_EPMD_PORT={second}"
                " ERL_FLAGS='-kernel inet_dist_use_interface {{127,0,0,1}}' rabbitmq-server"
            ),
        ],
    ),
    "etcd": Server(
        "http2",
        ["grpcio", "grpcjs"],
        [
            (
                "etcd --data-dir={data}/db --listen-client-urls=http://127.0.0.1:{port}"
                " --advertise-client-urls=http://127.0.0.1:{port} --listen-peer-urls=http://127.0.0.1:{second}"
                " --initial-advertise-peer-urls=http://127.0.0.1:{second}"
                " --initial-cluster=default=http://127.0.0.1:{second}"
            )
        ],
    ),
    "node": Server("http2", ["httpx"], ["node drivers.js serve {port} http2"]),
    "node-http1": Server("http1", ["httpx1"], ["node drivers.js serve {port} http"]),
    "node-lines": Server("jsonrpc", ["lines"], ["node drivers.js serveLines {port}"]),
    "redis": Server("redis", ["redis"], ["redis-server --bind 127.0.0.1 --port {port} --dir {data}"]),
    "aiosmtpd": Server("smtp", ["smtplib"], ["aiosmtpd -n -l 127.0.0.1:{port} -c aiosmtpd.handlers.Sink"]),
    # PostgreSQL refuses to run as root.
    "postgres": Server(
        "postgresql",
        ["psycopg"],
        ["unshare --user postgres -D {data}/db -h 127.0.0.1 -p {port} -k {data}"],
        "unshare --user initdb -D {data}/db --username=postgres --auth=trust --no-sync",
    ),
}
NODE_DRIVERS = {"amqplib", "grpcjs", "mongodb", "mysql2"}


@contextmanager
def running(server: Server) -> Iterator[int]:
    with ExitStack() as stack:
        port, second, third = (stack.enter_context(socket.create_server((LOOPBACK, 0))).getsockname()[1] for _ in "123")
    with tempfile.TemporaryDirectory() as data, ExitStack() as stack:
        setup, *commands = (
            shlex.split(command.format(data=data, port=port, second=second, third=third))
            for command in [server.setup, *server.commands]
        )
        subprocess.run(setup, check=True, stdout=subprocess.DEVNULL)
        for command in commands:
            process = stack.enter_context(subprocess.Popen(command, cwd=HERE, stdout=subprocess.DEVNULL))
            stack.callback(process.terminate)
        while process.poll() is None:
            with suppress(ConnectionRefusedError), socket.create_connection((LOOPBACK, port)):
                break
            time.sleep(0.5)
        else:
            sys.exit(f"{command} exited with {process.returncode}")
        yield port


def relay(client: socket.socket, port: int, chunks: list[bytes]) -> None:
    with client, socket.create_connection((LOOPBACK, port)) as server, suppress(ConnectionError):
        while True:
            sender = select.select([client, server], [], [])[0][0]
            if not (data := sender.recv(0xFFFF)):
                return
            chunks.append(struct.pack(">?H", sender is server, len(data)) + data)
            (client if sender is server else server).sendall(data)


def record(driver: str, port: int) -> list[list[bytes]]:
    """Returns the chunks of each connection, the busiest first."""
    connections: list[list[bytes]] = []
    program = ["node", "drivers.js"] if driver in NODE_DRIVERS else [sys.executable, "drivers.py"]
    environment = {**os.environ, "SERVER_PORT": str(port), "no_proxy": LOOPBACK}
    with socket.create_server((LOOPBACK, 0)) as listener:
        process = subprocess.Popen([*program, driver, str(listener.getsockname()[1])], cwd=HERE, env=environment)
        while process.poll() is None:
            if select.select([listener], [], [], 0.2)[0]:
                connections.append([])
                threading.Thread(target=relay, args=(listener.accept()[0], port, connections[-1]), daemon=True).start()
    if process.returncode:
        sys.exit(f"{driver} exited with {process.returncode}")
    return sorted(connections, key=len, reverse=True)


def main() -> None:
    for name in sys.argv[1:] or SERVERS:
        server = SERVERS.get(name) or sys.exit(f"unknown server {name}; expected any of: {', '.join(SERVERS)}")
        directory = HERE.parent / "recordings" / server.protocol
        directory.mkdir(parents=True, exist_ok=True)
        with running(server) as port:
            for driver in server.drivers:
                for number, chunks in enumerate(record(driver, port), 1):
                    (directory / f"{name}-{driver}-{number}.bin").write_bytes(b"".join(chunks))


if __name__ == "__main__":
    main()

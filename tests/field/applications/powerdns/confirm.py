"""Adds metadata from two threads, while the first one's INSERT is slow. The entry is doubled."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory

from loopback import (
    HOST,
    Mariadb,
    Process,
    Proxy,
    check,
    free_port,
    is_listening,
    wait_until,
)
from user import NEW_ZONE, ZONE, connect

SCHEMA = Path("packages/usr/share/pdns-backend-mysql/schema/schema.mysql.sql")
port = free_port()
api = connect(f"http://{HOST}:{port}")


def add(kind: str, value: str) -> None:
    api("POST", f"{ZONE}/metadata", {"kind": kind, "metadata": [value]})


def entries(kind: str) -> list[str]:
    return list(api("GET", f"{ZONE}/metadata/{kind}")["metadata"])


with ExitStack() as stack:
    database = Mariadb(stack)
    database.query(SCHEMA.read_text())
    slow = Proxy(database.port, request=b"192.0.2.53", delay_s=3)
    sockets = stack.enter_context(TemporaryDirectory())
    options = ["--config-dir=.", f"--socket-dir={sockets}", f"--local-port={free_port()}"]
    options += [f"--gmysql-host={HOST}", f"--gmysql-port={slow.port}"]
    options += [f"--webserver-address={HOST}", f"--webserver-port={port}"]
    Process(stack, "packages/usr/sbin/pdns_server", *options)
    check(wait_until(lambda: is_listening(port), 60), "the server is listening")
    api("POST", "/zones", NEW_ZONE)

    for _ in range(2):
        add("ALSO-NOTIFY", "192.0.2.54")
    check(len(entries("ALSO-NOTIFY")) == 1, "two requests in a row add an entry once")
    with ThreadPoolExecutor() as pool:
        pool.submit(add, "ALLOW-AXFR-FROM", "192.0.2.53")
        wait_until(lambda: slow.has_delayed, 10)
        add("ALLOW-AXFR-FROM", "192.0.2.53")
    check(len(entries("ALLOW-AXFR-FROM")) == 2, "two overlapping requests add it twice")

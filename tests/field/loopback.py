"""Real servers, processes and a faulty proxy on loopback, for confirming findings without the simulator."""

import os
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path

HOST = "127.0.0.1"


def free_port() -> int:
    with socket.create_server((HOST, 0)) as listener:
        return int(listener.getsockname()[1])


def is_listening(port: int) -> bool:
    with socket.socket() as client:
        return client.connect_ex((HOST, port)) == 0


def wait_until(condition: Callable[[], object], seconds: float) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.05)
    return True


def check(holds: object, claim: str) -> None:
    """Prints one step of a confirmation, and exits if it did not happen."""
    if not holds:
        sys.exit(f"NOT CONFIRMED: {claim}")
    print(f"confirmed: {claim}", flush=True)


class Process:
    """A program in a process group of its own, which is killed when `stack` closes."""

    def __init__(self, stack: ExitStack, *command: str, **env: str) -> None:
        self.output = ""
        self.child = subprocess.Popen(
            command,
            env={**os.environ, **env},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )
        stack.callback(self.kill)
        threading.Thread(target=self._collect, daemon=True).start()

    def _collect(self) -> None:
        for line in self.child.stdout or []:
            self.output += line

    def prints(self, text: str, seconds: float = 30) -> bool:
        return wait_until(lambda: text in self.output, seconds)

    def send(self, number: signal.Signals) -> None:
        if self.is_running():
            os.killpg(self.child.pid, number)

    def is_running(self) -> bool:
        return self.child.poll() is None

    def kill(self) -> None:
        self.send(signal.SIGKILL)
        self.child.wait()


class Redis:
    """A server that syncs each write, as the simulator's does."""

    def __init__(self, stack: ExitStack) -> None:
        self.stack, self.port = stack, free_port()
        self.directory = stack.enter_context(tempfile.TemporaryDirectory())
        self.start()

    def start(self) -> None:
        address = ["--bind", HOST, "--port", str(self.port)]
        storage = ["--dir", self.directory, "--appendonly", "yes", "--appendfsync", "always"]
        self.process = Process(self.stack, "redis-server", *address, *storage)
        if not self.process.prints("Ready to accept connections"):
            sys.exit(self.process.output)

    def query(self, *command: str) -> str:
        client = ["redis-cli", "-h", HOST, "-p", str(self.port)]
        return subprocess.check_output([*client, *command], text=True).strip()


class Postgres:
    """A new cluster. PostgreSQL refuses to run as root, so root runs it as `postgres`."""

    def __init__(self, stack: ExitStack, options: str = "") -> None:
        directory, port = stack.enter_context(tempfile.TemporaryDirectory()), free_port()
        programs = max(Path("/usr/lib/postgresql").glob("*/bin"))
        user = "postgres" if os.getuid() == 0 else None
        if user:
            shutil.chown(directory, user)

        def run(name: str, *arguments: str) -> None:
            command = [str(programs / name), f"--pgdata={directory}", *arguments]
            subprocess.run(command, user=user, cwd=directory, stdout=subprocess.DEVNULL, check=True)

        run("initdb", "--username=postgres", "--auth=trust", "--no-sync")
        run("pg_ctl", "start", f"--options=-h {HOST} -p {port} -k {directory} {options}")
        stack.callback(run, "pg_ctl", "stop", "--mode=immediate")
        self.port, self.url = port, f"postgres://postgres@{HOST}:{port}/postgres"

    def query(self, sql: str) -> str:
        return subprocess.check_output(["psql", "-XAtc", sql, self.url], text=True).strip()


class Mariadb:
    """A new server without passwords, which has the database `app`."""

    def __init__(self, stack: ExitStack) -> None:
        directory, self.port = stack.enter_context(tempfile.TemporaryDirectory()), free_port()
        options = ["--no-defaults", f"--datadir={directory}", "--innodb-log-file-size=4M"]
        options += ["--user=root"] if os.getuid() == 0 else []
        options += [f"--bind-address={HOST}", f"--port={self.port}", f"--socket={directory}/socket"]
        Path(directory, "app").mkdir()
        server = Process(stack, "/usr/sbin/mariadbd", *options, "--skip-grant-tables")
        if not server.prints("ready for connections"):
            sys.exit(server.output)

    def query(self, sql: str) -> str:
        client = ["mariadb", "--no-defaults", "-BN", f"--host={HOST}", f"--port={self.port}", "app"]
        return subprocess.check_output(client, input=sql, text=True).strip()


class Proxy:
    """Forwards TCP to `target`, but closes one connection instead of forwarding a response.

    That response is the first to contain `response` and to follow a request that contains `request`.
    With `delivers=False`, the server never receives that request.
    With `delay_s`, it receives that request late, and nothing is lost.
    """

    def __init__(
        self,
        target: int,
        request: bytes = b"",
        response: bytes = b"",
        delivers: bool = True,
        delay_s: float = 0,
    ) -> None:
        self.target, self.request, self.response = target, request, response
        self.delivers, self.has_dropped = delivers, False
        self.delay_s, self.has_delayed = delay_s, False
        self.listener = socket.create_server((HOST, 0))
        self.port = int(self.listener.getsockname()[1])
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            client, _ = self.listener.accept()
            threading.Thread(target=self._forward, args=[client], daemon=True).start()

    def _forward(self, client: socket.socket) -> None:
        last_request = b""
        with suppress(OSError), client, socket.create_connection((HOST, self.target)) as server:
            while True:
                if client in select.select([client, server], [], [])[0]:
                    if not (last_request := client.recv(65536)):
                        return
                    if not self.delivers and not self.has_dropped and self.request in last_request:
                        self.has_dropped = True
                        return
                    if self.delay_s and not self.has_delayed and self.request in last_request:
                        self.has_delayed = True
                        time.sleep(self.delay_s)
                    server.sendall(last_request)
                    continue
                if not (data := server.recv(65536)):
                    return
                matches = self.request in last_request and self.response in data
                if matches and not self.has_dropped and not self.delay_s:
                    self.has_dropped = True
                    return
                client.sendall(data)

"""Reproduces the findings for one server without the simulator. `sweep.py --confirm` starts it."""

import json
import re
import sys
import tempfile
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from loopback import HOST, Postgres, Redis, check, wait_until
from stdio_client import Server

# Two calls overlap only sometimes.
RACES = 50

# A tool and its arguments.
Call = tuple[str, dict[str, Any]]


class Setup:
    """Starts processes of the installed server that share one empty home directory."""

    def __init__(self, stack: ExitStack) -> None:
        self.stack = stack
        self.home = Path(stack.enter_context(tempfile.TemporaryDirectory()))

    def start(self, executable: str, *arguments: str, **env: str) -> Server:
        return Server(self.stack, [self._find(executable), *arguments], HOME=str(self.home), **env)

    def _find(self, executable: str) -> str:
        paths = (Path(directory, executable) for directory in ("node_modules/.bin", ".venv/bin"))
        return str(next(path for path in paths if path.exists()))

    def trace(self, executable: str, call: Call, **env: str) -> list[str]:
        """Returns the syncs and unlinks of a server between a request and its response."""
        log = self.home / "trace"
        calls = "trace=fsync,fdatasync,sync,syncfs,sync_file_range,unlink,write,writev"
        # With -D, the tracer ends when the server is killed.
        command = ["strace", "-Df", "-e", calls, "-o", str(log), self._find(executable)]
        server = Server(self.stack, command, HOME=str(self.home), **env)
        check(
            wait_until(lambda: re.search(r"writev?\(.*(jsonrpc|result)", log.read_text()), 10),
            "strace sees the server's writes",
        )
        start = len(log.read_text())
        server.call(call[0], **call[1])
        return re.findall(r"(?:sync\w*|unlink)\(.*", log.read_text()[start:])

    def start_without_unlink(self, executable: str, **env: str) -> Server:
        """Each unlink succeeds without an effect, which is how a power loss leaves an unsynced one."""
        injection = ["-e", "trace=unlink", "-e", "inject=unlink:retval=0", "-o", "/dev/null"]
        command = ["strace", "-Df", *injection, self._find(executable)]
        return Server(self.stack, command, HOME=str(self.home), **env)

    def syncs(self, executable: str, call: Call, **env: str) -> bool:
        return any(line.startswith("sync") for line in self.trace(executable, call, **env))


def loses_update(servers: list[Server], write: Callable[[str], Call], reader: str) -> bool:
    """Whether a write is missing after two processes have each acknowledged one."""
    for race in range(RACES):
        names = [f"name-{race}-{index}." for index in range(len(servers))]
        for server, (tool, arguments) in zip(servers, map(write, names), strict=True):
            server.start_call(tool, **arguments)
        for server in servers:
            server.finish_call()
        state = servers[0].call(reader)
        if sum(name in state for name in names) == 1:
            return True
    return False


def memory(setup: Setup) -> None:
    def create(name: str) -> Call:
        return "create_entities", {"entities": [{"name": name, "entityType": "t", "observations": []}]}

    file = str(setup.home / "memory.jsonl")
    servers = [setup.start("mcp-server-memory", MEMORY_FILE_PATH=file) for _ in range(2)]
    is_lost = loses_update(servers, create, "read_graph")
    check(is_lost, "two processes each acknowledge an entity, and the graph has only one of them")
    syncs = setup.syncs("mcp-server-memory", create("a"), MEMORY_FILE_PATH=file)
    check(not syncs, "it acknowledges an entity without a sync")


def redis(setup: Setup) -> None:
    database = Redis(setup.stack)
    address = ["--host", HOST, "--port", str(database.port)]

    def retry(tool: str) -> None:
        first = setup.start("redis-mcp-server", *address)
        first.start_call(tool, name=tool, value="a")
        check(wait_until(lambda: database.query("LLEN", tool) == "1", 30), f"{tool} takes effect")
        first.kill()
        setup.start("redis-mcp-server", *address).call(tool, name=tool, value="a")
        check(database.query("LLEN", tool) == "2", "a retry after the lost response adds the value again")

    retry("lpush")
    retry("rpush")


def taskmanager(setup: Setup) -> None:
    def plan(name: str) -> Call:
        return "request_planning", {"originalRequest": name, "tasks": [{"title": "t", "description": "d"}]}

    servers = [setup.start("mcp-taskmanager") for _ in range(2)]
    for tool, arguments in [plan("retried")] * 2:
        servers[0].call(tool, **arguments)
    check(
        len(json.loads(servers[0].call("list_requests"))["requests"]) == 2,
        "a repeated call plans a second request",
    )
    for _ in range(2):
        servers[0].call("add_tasks_to_request", requestId="req-1", tasks=[{"title": "u", "description": "d"}])
    first = json.loads(servers[0].call("list_requests"))["requests"][0]
    check(first["totalTasks"] == 3, "a repeated call adds its task again")
    is_lost = loses_update(servers, plan, "list_requests")
    check(is_lost, "two processes each acknowledge a request, and the list has only one of them")
    check(not setup.syncs("mcp-taskmanager", plan("a")), "it acknowledges a request without a sync")


def memory_libsql(setup: Setup) -> None:
    server = setup.start("mcp-memory-libsql", LIBSQL_URL=f"file:{setup.home}/memory.db")
    server.call(
        "create_entities",
        entities=[{"name": name, "entityType": "t", "observations": ["o"]} for name in "ab"],
    )
    for _ in range(2):
        server.call("create_relations", relations=[{"source": "a", "target": "b", "type": "knows"}])
    check(
        len(json.loads(server.call("read_graph"))["relations"]) == 2,
        "a repeated call creates a second relation",
    )
    deletion = ("delete_relation", {"source": "a", "target": "b", "type": "knows"})
    last = setup.trace("mcp-memory-libsql", deletion, LIBSQL_URL=f"file:{setup.home}/memory.db")[-1]
    check(
        "memory.db-journal" in last,
        "it commits by unlinking its journal, and acknowledges that without a sync",
    )
    url = f"file:{setup.home}/memory.db"
    server.call("create_relations", relations=[{"source": "a", "target": "b", "type": "knows"}])
    server.kill()
    unsynced = setup.start_without_unlink("mcp-memory-libsql", LIBSQL_URL=url)
    unsynced.call(deletion[0], **deletion[1])
    unsynced.kill()
    graph = json.loads(setup.start("mcp-memory-libsql", LIBSQL_URL=url).call("read_graph"))
    check(len(graph["relations"]) == 1, "an acknowledged deletion is undone if that unlink is lost")


def agent_toolkit(setup: Setup) -> None:
    server = setup.start("agent-toolkit-mcp-server")
    for _ in range(2):
        server.call("todo_create", text="retried")
    check(server.call("todo_list").count("retried") == 2, "a repeated call creates a second todo")
    # The first write creates the log, which SQLite syncs.
    syncs = setup.syncs("agent-toolkit-mcp-server", ("todo_create", {"text": "a"}))
    check(not syncs, "it acknowledges a todo without a sync")


def sequential_thinking(setup: Setup) -> None:
    server = setup.start("mcp-sequential-thinking")
    for _ in range(2):
        server.call("create_session", title="retried")
    check(
        server.call("list_sessions").count("retried") == 2,
        "a repeated call without request_id creates a second session",
    )
    # The control for the other servers' missing syncs.
    syncs = setup.syncs("mcp-sequential-thinking", ("create_session", {"title": "a"}))
    check(syncs, "it syncs a session before it acknowledges it")


def pg_mnemosyne(setup: Setup) -> None:
    database = Postgres(setup.stack)
    server = setup.start("pg-mnemosyne", PG_BASE_DSN=database.url)
    server.call("init_schema", db_name="postgres")
    for _ in range(2):
        server.call("add_record", db_name="postgres", type="note", content="retried")
    check(database.query("SELECT count(*) FROM records") == "2", "a repeated call adds a second record")


CONFIRMATIONS = [memory, redis, taskmanager, memory_libsql, agent_toolkit, sequential_thinking, pg_mnemosyne]

with ExitStack() as resources:
    by_name = {confirm.__name__.replace("_", "-"): confirm for confirm in CONFIRMATIONS}
    by_name[sys.argv[1]](Setup(resources))

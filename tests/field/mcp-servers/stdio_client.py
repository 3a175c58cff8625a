"""A real stdio MCP server as a child process, for confirming findings without the simulator."""

import json
import os
import subprocess
import sys
from contextlib import ExitStack
from typing import Any


class Server:
    """One connection. The process is killed when `stack` closes."""

    def __init__(self, stack: ExitStack, command: list[str], **env: str) -> None:
        self.child = stack.enter_context(
            subprocess.Popen(
                command,
                env={"PATH": os.environ["PATH"], **env},
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
                text=True,
            )
        )
        stack.callback(self.kill)
        self.last_id = 0
        client = {"name": "confirm", "version": "1"}
        self.send("initialize", {"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": client})
        self.receive()
        self._write({"method": "notifications/initialized"})

    def _write(self, message: dict[str, Any]) -> None:
        print(json.dumps({"jsonrpc": "2.0", **message}), file=self.child.stdin, flush=True)

    def send(self, method: str, params: dict[str, Any]) -> None:
        self.last_id += 1
        self._write({"id": self.last_id, "method": method, "params": params})

    def receive(self) -> Any:
        """Returns the result of the last request, and exits if it failed."""
        for line in self.child.stdout or []:
            message = json.loads(line)
            if "method" not in message and message["id"] == self.last_id:
                if "error" in message or message["result"].get("isError"):
                    sys.exit(f"NOT CONFIRMED: the server refused a request: {line}")
                return message["result"]
        sys.exit("NOT CONFIRMED: the server exited")

    def start_call(self, tool: str, /, **arguments: Any) -> None:
        self.send("tools/call", {"name": tool, "arguments": arguments})

    def finish_call(self) -> str:
        return "\n".join(block["text"] for block in self.receive()["content"])

    def call(self, tool: str, /, **arguments: Any) -> str:
        self.start_call(tool, **arguments)
        return self.finish_call()

    def kill(self) -> None:
        self.child.kill()
        self.child.wait()

"""Breaks the connection as the first step's result is saved, with durability="sync".

A graph stops there. The functional API runs the next task, and a resumed run repeats both.
"""

import re
import subprocess
from contextlib import ExitStack

from loopback import HOST, Postgres, Proxy, check


def steps(workflow: str, port: int) -> list[str]:
    env = ["env", f"DATABASE_URL=postgres://postgres@{HOST}:{port}", "LANGSMITH_TRACING=false"]
    command = [*env, "python3", "workflows.py", workflow]
    result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)
    return re.findall(r"step=(\d)", result.stdout)


with ExitStack() as stack:
    port = Postgres(stack).port
    steps("setup", port)
    proxy = Proxy(port, b"branch:to:ship", delivers=False)
    check(steps("graph", proxy.port) == ["1"], "a graph stops when a result cannot be saved")
    proxy = Proxy(port, b"__return__", delivers=False)
    check(steps("tasks", proxy.port) == ["1", "2"] and proxy.has_dropped, "tasks continue")
    check(steps("tasks", port) == ["1", "2"], "the resumed workflow repeats both tasks")

"""Drops the response to a load job's COMMIT. Every later run fails on that job's own rows."""

import subprocess
import tempfile
from contextlib import ExitStack

from loopback import HOST, Postgres, Proxy, check

DUPLICATE = "duplicate key value violates unique constraint"


def load(orders: int, port: int) -> str:
    """Runs the pipeline once, and returns its error if it fails."""
    env = [
        "env",
        f"ORDERS={orders}",
        f"DLT_DATA_DIR={directory}",
        "RUNTIME__DLTHUB_TELEMETRY=false",
    ]
    env += [f"DATABASE_URL=postgres://postgres:unused@{HOST}:{port}/postgres"]
    command = [*env, "python3", "-c", "import load; load.load()"]
    result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)
    return result.stderr if result.returncode else ""


with ExitStack() as stack:
    postgres, directory = Postgres(stack), stack.enter_context(tempfile.TemporaryDirectory())
    check(not load(1, postgres.port) and not load(2, postgres.port), "two loads succeed")
    check(DUPLICATE in load(3, Proxy(postgres.port, b"COMMIT").port), "the third repeats a job")
    check(all(DUPLICATE in load(4, postgres.port) for _ in range(2)), "so do runs without a fault")
    check(not postgres.query("SELECT id FROM shop.orders WHERE id = 4"), "no new order is loaded")

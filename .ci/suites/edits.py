#!/usr/bin/env python3
"""Checks that the saved failures of the program examples survive unrelated edits.

Each example's failure is saved, then replayed after each edit and after the real fix.
HOLDOVER selects the command. HOLDOVER_SAVER selects another release to save the plans.
The arguments select examples.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
HOLDOVER = os.environ.get("HOLDOVER", str(ROOT / "target/debug/holdover"))
SAVER = os.environ.get("HOLDOVER_SAVER", HOLDOVER)

# The files to change, the text to replace and its replacement.
Edit = tuple[str, str, str]

CONNECT = "\ndb = connect()\n"
CHARGE = '        db.execute(CHARGE, {"order": order, "epoch": epoch})\n'
WORKER: dict[str, Edit] = {
    "setting": ("worker.py", CONNECT, CONNECT + 'db.execute("SET work_mem = 8000")\n'),
    "query in the loop": (
        "worker.py",
        "    db.execute(CLAIM)\n",
        '    db.execute("SELECT count(*) FROM jobs")\n    db.execute(CLAIM)\n',
    ),
    "write before the charge": (
        "worker.py",
        CHARGE,
        '        db.execute("INSERT INTO charges SELECT 0 WHERE false")\n' + CHARGE,
    ),
    "retry": (
        "worker.py",
        CONNECT,
        "\nwhile True:\n    try:\n        connect()\n        break\n"
        "    except Exception:\n        time.sleep(1)" + CONNECT,
    ),
    "log line": ("worker.py", CHARGE, '        print("claimed", order)\n' + CHARGE),
    "renamed column": ("*.py *.sql", "lease_until", "expires_at"),
    "renamed table": ("*.py *.sql", "charges", "payments"),
    "poll interval": ("worker.py", "time.sleep(1)", "time.sleep(7)"),
    "longer lease": ("worker.py", "'30 seconds'", "'60 seconds'"),
    "slow start": (
        "worker.py",
        CONNECT,
        '\nimport os\ntime.sleep(9 * (os.environ["HOSTNAME"] == "worker-1"))' + CONNECT,
    ),
}

PAY = '    urlopen(f"http://payments:8000/{order}?key={key}", b"", timeout=2).close()\n'
BUY = '        urlopen("http://checkout:8000/7", b"", timeout=5).close()\n'
CHECKOUT: dict[str, Edit] = {
    "request before the payment": (
        "checkout.py",
        PAY,
        '    urlopen("http://payments:8000/ping?key=ping", b"", timeout=2).close()\n'
        + PAY,
    ),
    "another order": (
        "buyer.py",
        BUY,
        BUY.replace("/7", "/5") + BUY,
    ),
    "retry": (
        "checkout.py",
        PAY,
        f"    try:\n    {PAY}    except OSError:\n    {PAY}",
    ),
    "log line": ("checkout.py", PAY, '    print("paying", order)\n' + PAY),
    "renamed parameter": ("*.py", "?key=", "?token="),
    "renamed route": ("buyer.py", "8000/7", "8000/7777"),
    "retry interval": ("buyer.py", "time.sleep(1)", "time.sleep(3)"),
    "timeout": ("buyer.py", "timeout=5", "timeout=9"),
    "response header": (
        "service.py",
        "send_response_only(204)",
        "send_response(204)",
    ),
    "slow start": ("buyer.py", "while True:", "time.sleep(2)\nwhile True:"),
}

BEGIN = '        db.execute("BEGIN IMMEDIATE")\n'
PAID = "                CREATE TABLE IF NOT EXISTS paid "
SQLITE: dict[str, Edit] = {
    "query": (
        "server.py",
        BEGIN,
        BEGIN + '        db.execute("SELECT count(*) FROM payments")\n',
    ),
    "table": (
        "server.py",
        PAID,
        "                CREATE TABLE IF NOT EXISTS notes (text TEXT);\n" + PAID,
    ),
    "index": (
        "server.py",
        PAID,
        "                CREATE INDEX IF NOT EXISTS amounts ON payments (cents);\n"
        + PAID,
    ),
    "earlier commit": (
        "server.py",
        BEGIN,
        '        db.execute("PRAGMA user_version = 7")\n' + BEGIN,
    ),
    "retry": (
        "server.py",
        BEGIN,
        f"        try:\n    {BEGIN}        except sqlite3.OperationalError:\n    {BEGIN}",
    ),
    "log line": (
        "server.py",
        BEGIN,
        '        print("paying", file=sys.stderr)\n' + BEGIN,
    ),
    "renamed table": ("server.py", " paid ", " invoices "),
    "journal mode": (
        "server.py",
        "PRAGMA synchronous",
        "PRAGMA journal_mode = TRUNCATE; PRAGMA synchronous",
    ),
    "busy timeout": ("server.py", '"payments.db"', '"payments.db", timeout=1'),
    "slow start": (
        "server.py",
        "for request in map",
        "import time\ntime.sleep(2)\nfor request in map",
    ),
}

EXAMPLES = {"postgres-worker": WORKER, "two-versions": CHECKOUT, "mcp-sqlite": SQLITE}


def replay(directory: Path, plan: Path, system: str, name: str) -> str:
    """Prints and returns the status of a plan."""
    command = [HOLDOVER, "replay", str(plan), "--system", system, "--json"]
    result = subprocess.run(
        command, cwd=directory, capture_output=True, text=True, check=False
    )
    if not result.stdout:
        sys.exit(f"{name}: {result.stderr}")
    report = json.loads(result.stdout)
    print(f"  {name}: {report['status']}: {report['reason']}", flush=True)
    return str(report["status"])


def edit(directory: Path, patterns: str, old: str, new: str) -> None:
    files = [file for pattern in patterns.split() for file in directory.glob(pattern)]
    if not any(old in file.read_text() for file in files):
        sys.exit(f"{patterns} does not contain {old!r}")
    for file in files:
        file.write_text(file.read_text().replace(old, new))


def count_misses(work: Path, example: str) -> int:
    print(example, flush=True)
    original = Path(shutil.copytree(ROOT / "examples/programs" / example, work / "bug"))
    sweep = [SAVER, "sweep", "broken.toml", "--seeds", "24", "--quiet"]
    subprocess.run([*sweep, "--save", str(work / "seeds")], cwd=original, check=False)
    plan = max((work / "seeds").glob("*once*.toml"), default=None) or max(
        (work / "seeds").glob("*-one-*.toml")
    )
    misses = int(replay(original, plan, "fixed.toml", "the fix") != "fixed")
    for number, (name, change) in enumerate(EXAMPLES[example].items()):
        copy = Path(shutil.copytree(original, work / str(number)))
        edit(copy, *change)
        misses += replay(copy, plan, "broken.toml", name) != "still-fails"
    return misses


def main() -> None:
    misses = 0
    for example in sys.argv[1:] or EXAMPLES:
        with tempfile.TemporaryDirectory() as work:
            misses += count_misses(Path(work), example)
    if misses:
        sys.exit(f"{misses} plans have the wrong status")


if __name__ == "__main__":
    main()

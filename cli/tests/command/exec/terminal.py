"""Runs a session in a real terminal: `terminal.py SESSION COMMAND...`. Prints the exit status."""

import fcntl
import os
import pty
import re
import select
import signal
import subprocess
import sys
import termios
import time

master, slave = pty.openpty()
seen = ""


def resize(rows, columns):
    fcntl.ioctl(master, termios.TIOCSWINSZ, bytes([rows, 0, columns, 0, 0, 0, 0, 0]))


def expect(pattern):
    global seen
    while not (match := re.search(pattern, seen)):
        assert select.select([master], [], [], 60)[0], f"no {pattern!r} in {seen!r}"
        seen += os.read(master, 4096).decode(errors="replace")
    seen = seen[match.end() :]
    return match


def press(keys, pattern):
    os.write(master, keys.encode())
    return expect(pattern)


def shell(keys, pattern=""):
    return press(keys, f"(?s){pattern}.*?ready> ")


def bash():
    expect(r"on worker at \d.*?\n")
    expect("ready> ")
    shell("tty; stty size; echo $TERM\r", r"/dev/pts/0\s+31 97\s+vt100")
    shell("cho $((6 * 7))\x01e\r", r"\b42\b")
    shell("echo /dev/pts/*\r", "/dev/pts/0 /dev/pts/ptmx")

    # Time stands still while the user thinks, but not during a sleep.
    now = lambda: float(shell("echo at $EPOCHREALTIME\r", r"at (\d+\.\d+)")[1])
    before = now()
    time.sleep(1)
    assert now() - before < 0.01
    shell("sleep 30\r")
    assert 30 < now() - before < 30.1
    shell("read -t 0.1; echo status $?\r", "status 142")

    resize(40, 120)
    shell("stty size\r", "40 120")

    press("sed s/ping/pong/\rping\r", "pong")
    shell("\x1a", "Stopped")
    press("fg\rping\r", "pong")
    shell("\x03")
    shell("echo status $?\r", "status 130")
    press("sh -c 'echo $((1 + 1))busy; exec yes >/dev/null'\r", "2busy")
    shell("\x03")
    shell("read -r word </dev/tty; echo got $word\rthis\n", "got this")
    shell("(exit 3)\r")
    press("\x04", "exit")


def psql():
    expect("postgres=# ")
    press("SELECT 6 * 7;\r", r"(?s)\b42\b.*postgres=# ")
    press("\x1b[A\r", r"(?s)\b42\b.*postgres=# ")
    press("SELECT n FROM generate_series(1, 99) n;\r", r"(?s)\b20\b.*More")
    press("q", "postgres=# ")
    press("DO $$ BEGIN RAISE NOTICE 'asleep'; PERFORM pg_sleep(600); END $$;\r", "NOTICE: +asleep")
    press("\x03", "(?s)canceling statement.*postgres=# ")
    press("\x04", r"\\q")


def terminated():
    expect("ready> ")
    assert termios.tcgetattr(slave) != original
    child.send_signal(signal.SIGTERM)


resize(31, 97)
original = termios.tcgetattr(slave)
child = subprocess.Popen(
    sys.argv[2:],
    stdin=slave,
    stdout=slave,
    stderr=slave,
    env={**os.environ, "TERM": "vt100"},
    start_new_session=True,
    # This script has no threads.
    preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),  # noqa: PLW1509
)
try:
    globals()[sys.argv[1]]()
    print(child.wait(60))
finally:
    child.kill()
assert termios.tcgetattr(slave) == original, "the terminal was not restored"

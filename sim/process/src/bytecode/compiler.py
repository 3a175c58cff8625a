"""Compiles the sources on standard input, without running them. See compiler.rs for the protocol."""

import marshal
import os
import signal
import sys
from importlib.util import MAGIC_NUMBER

VERSION = 255
SECONDS_MAX = 60

# The flags and hash of a file that is not compared with its source (PEP 552).
UNCHECKED = b"\1" + bytes(11)


def translate(kind: int, source: bytes) -> bytes:
    if kind == VERSION:
        return MAGIC_NUMBER + sys.version.encode()
    try:
        # The importer replaces the file name with the real one.
        code = compile(source, "<module>", "exec", dont_inherit=True, optimize=kind)
    except (SyntaxError, ValueError, RecursionError, Warning):
        return b""
    return MAGIC_NUMBER + UNCHECKED + marshal.dumps(code)


def answer() -> None:
    header = sys.stdin.buffer.read(5)
    signal.alarm(SECONDS_MAX)
    source = sys.stdin.buffer.read(int.from_bytes(header[1:], "little"))
    reply = translate(header[0], source)
    sys.stdout.buffer.write(len(reply).to_bytes(4, "little") + reply)
    sys.stdout.buffer.flush()
    os._exit(0)


# Marshalled code depends on which strings are interned, so each request gets a fresh process.
while sys.hexversion >= 0x03070000:
    if os.fork() == 0:
        answer()
    if os.wait()[1] != 0:
        break

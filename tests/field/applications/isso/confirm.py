"""Drops the response to a new comment. The retry posts it again."""

from contextlib import ExitStack
from tempfile import TemporaryDirectory

from loopback import HOST, Process, Proxy, check, free_port, is_listening, wait_until
from user import NEW, connect

port = free_port()


def copies_after_posting(text: str, through: int) -> int:
    api = connect(f"http://{HOST}:{through}", "192.0.2.1")
    api("POST", NEW, {"text": text, "title": "Post"})
    return sum(text in reply["text"] for reply in api("GET", "/?uri=/post")["replies"])


with ExitStack() as stack:
    data = stack.enter_context(TemporaryDirectory())
    command = ["python3", "packages/bin/isso", "-c", "isso.cfg", "run"]
    Process(stack, *command, DATA=data, ADDRESS=f"{HOST}:{port}")
    check(wait_until(lambda: is_listening(port), 60), "the server is listening")
    check(copies_after_posting("First", port) == 1, "a comment appears once")
    lossy = Proxy(port, response=b"201 CREATED")
    check(copies_after_posting("Second", lossy.port) == 2, "a lost response makes it appear twice")

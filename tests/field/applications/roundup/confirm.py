"""Sends two edits with one ETag while the database is busy. Both succeed, and one is lost."""

import sqlite3
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from tempfile import TemporaryDirectory
from urllib.error import HTTPError

from api import Api
from loopback import HOST, Process, check, free_port, is_listening, wait_until
from user import connect, create

port = free_port()
server = f"http://{HOST}:{port}"
api = connect(server)


def editor_of_current_version() -> Api:
    return Api(api.url, api.headers | {"If-Match": api("GET", issue)["data"]["@etag"]})


def is_accepted(editor: Api, method: str, fields: dict[str, str]) -> bool:
    try:
        editor(method, issue, fields)
    except HTTPError as error:
        if error.code != 412:
            raise
        return False
    return True


def accepts_overlapping(*edits: tuple[str, dict[str, str]]) -> bool:
    """Another writer holds the file, so each edit checks the ETag before either can write."""
    editor = editor_of_current_version()
    with ThreadPoolExecutor() as pool, closing(sqlite3.connect(f"{tracker}/db/db")) as writer:
        writer.execute("BEGIN IMMEDIATE")
        results = [pool.submit(is_accepted, editor, *edit) for edit in edits]
        time.sleep(4)
    return all(result.result() for result in results)


with ExitStack() as stack:
    tracker = stack.enter_context(TemporaryDirectory()) + "/tracker"
    subprocess.run(["sh", "install.sh", tracker, f"{server}/"], check=True, capture_output=True)
    Process(stack, "python3", "server.py", tracker, f"{HOST}:{port}")
    check(wait_until(lambda: is_listening(port), 60), "the server is listening")
    issue = create(api, "issue", {"title": "Printer jams", "priority": "bug"})

    editor = editor_of_current_version()
    check(is_accepted(editor, "PUT", {"title": "First"}), "an edit with the current ETag succeeds")
    check(not is_accepted(editor, "PUT", {"title": "Second"}), "the next one with it is refused")
    check(
        accepts_overlapping(("PUT", {"title": "Third"}), ("PATCH", {"status": "resolved"})),
        "an overlapping PUT and PATCH with one ETag both succeed",
    )
    check(
        accepts_overlapping(("PUT", {"title": "Fourth"}), ("PUT", {"title": "Fifth"})),
        "so do two edits of the title, of which one is lost",
    )

"""Doubles a comment by a lost response to its INSERT, and loses a revision by a failed one."""

import subprocess
from contextlib import ExitStack

from api import Api
from loopback import (
    HOST,
    Mariadb,
    Process,
    Proxy,
    check,
    free_port,
    is_listening,
    wait_until,
)
from user import connect

DEADLOCK = """CREATE TRIGGER deadlock BEFORE INSERT ON wp_posts FOR EACH ROW
SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213"""


def copies_after_posting(api: Api, text: str) -> int:
    api("POST", "/comments", {"post": 1, "content": text})
    return sum(text in comment["content"]["rendered"] for comment in api("GET", "/comments"))


def keeps_revision(api: Api, text: str) -> bool:
    api("PUT", "/posts/1", {"content": text})
    return any(text in old["content"]["rendered"] for old in api("GET", "/posts/1/revisions"))


with ExitStack() as stack:
    database = Mariadb(stack)
    lossy = Proxy(database.port, request=b"INSERT INTO `wp_comments`")
    lossy.has_dropped = True
    port, php = free_port(), ["env", f"DB_HOST={HOST}:{lossy.port}", "php"]
    subprocess.run([*php, "install.php"], check=True, capture_output=True)
    Process(stack, *php, "-S", f"{HOST}:{port}", "index.php")
    check(wait_until(lambda: is_listening(port), 60), "the server is listening")
    api = connect(f"http://{HOST}:{port}")

    check(copies_after_posting(api, "First") == 1, "a comment appears once")
    lossy.has_dropped = False
    check(copies_after_posting(api, "Second") == 2, "after a lost response, it appears twice")

    check(keeps_revision(api, "Monday"), "an edit is kept as a revision")
    database.query(DEADLOCK)
    check(not keeps_revision(api, "Tuesday"), "after a deadlock, the edit succeeds without one")

"""Doubles a comment, miscounts a category, and loses a revision, each by one fault at a statement."""

import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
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


def counts_right(trasher: Api, publisher: Api, has_counted: Callable[[], object]) -> bool:
    old = publisher("POST", "/posts", {"title": "Old", "status": "publish"})["id"]
    new = publisher("POST", "/posts", {"title": "New"})["id"]
    with ThreadPoolExecutor() as pool:
        trashing = pool.submit(trasher, "DELETE", f"/posts/{old}")
        wait_until(lambda: trashing.done() or has_counted(), 60)
        publisher("PUT", f"/posts/{new}", {"status": "publish"})
        trashing.result()
    return bool(publisher("GET", "/categories/1")["count"] == len(publisher("GET", "/posts")))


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

    slow = Proxy(database.port, request=b"UPDATE `wp_term_taxonomy`", delay_s=5)
    other_port, other_php = free_port(), ["env", f"DB_HOST={HOST}:{slow.port}", "php"]
    Process(stack, *other_php, "-S", f"{HOST}:{other_port}", "index.php")
    check(wait_until(lambda: is_listening(other_port), 60), "a second server is listening")
    other = connect(f"http://{HOST}:{other_port}")
    check(counts_right(api, api, lambda: False), "a category counts its posts")
    check(not counts_right(other, api, lambda: slow.has_delayed), "after a race, it misses one")

    check(keeps_revision(api, "Monday"), "an edit is kept as a revision")
    database.query(DEADLOCK)
    check(not keeps_revision(api, "Tuesday"), "after a deadlock, the edit succeeds without one")

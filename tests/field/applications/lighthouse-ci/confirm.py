"""Delays one statement beyond the client's timeout, so that the retry overtakes it."""

from contextlib import ExitStack

from loopback import (
    HOST,
    Postgres,
    Process,
    Proxy,
    check,
    free_port,
    is_listening,
    wait_until,
)
from user import URL, create_build, create_project, upload

port = free_port()
server = f"http://{HOST}:{port}"


def delay_next(statement: bytes) -> None:
    slow.request, slow.has_delayed = statement, False


def returns(sql: str, expected: str) -> bool:
    return wait_until(lambda: database.query(sql) == expected, 10)


def rename_twice() -> None:
    for name in "web shop", "store":
        api("PUT", "", {"name": name, "externalUrl": URL, "baseBranch": "main"})


with ExitStack() as stack:
    database = Postgres(stack)
    slow = Proxy(database.port, delay_s=13)
    slow.has_delayed = True
    url = f"postgres://postgres@{HOST}:{slow.port}/postgres"
    Process(stack, "node", "server.js", HOST, str(port), DATABASE_URL=url)
    check(wait_until(lambda: is_listening(port), 60), "the server is listening")
    api, project = create_project(server, "shop")
    rename_twice()
    upload(api, project, create_build(api, project, "a"))
    everything = "SELECT name FROM projects, builds, runs"
    check(returns(everything, "store"), "without a delay, there is one project, build and run")

    delay_next(b'UPDATE "projects"')
    rename_twice()
    check(returns("SELECT name FROM projects", "web shop"), "a late UPDATE restores the older name")
    delay_next(b'INSERT INTO "builds"')
    build = create_build(api, project, "b")
    check(returns("SELECT count(*) FROM builds", "3"), "a commit gets two builds despite the check")
    delay_next(b'INSERT INTO "runs"')
    upload(api, project, build)
    check(returns("SELECT count(*) FROM runs", "3"), "a run is stored twice")
    create_project(f"http://{HOST}:{Proxy(port).port}", "blog")
    check(returns("SELECT count(*) FROM projects", "3"), "a lost response doubles a project")

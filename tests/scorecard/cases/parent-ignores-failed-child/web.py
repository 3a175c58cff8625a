"""Parent and child jobs. Bug: a parent finishes once no child is queued, even if one has failed."""

from kit import FIXED, Json, Response, call, every, ok, serve
from sqlite_store import migrate, query, transaction


def run_child(parent: str, expense: str) -> None:
    query("UPDATE children SET attempts = attempts + 1 WHERE expense = ?", expense)
    status, _ = call("POST", "books/entries", {"report": parent, "expense": expense}, key=expense)
    with transaction() as sql:
        if ok(status):
            sql("UPDATE children SET state = 'finished' WHERE expense = ?", expense)
        elif status in (429, 503):
            sql("UPDATE children SET refusals = refusals + 1 WHERE expense = ?", expense)
            # A child gives up only if none of its attempts can have succeeded.
            sql(
                "UPDATE children SET state = 'failed' WHERE expense = ? AND refusals = attempts AND attempts >= 3",
                expense,
            )


def work() -> None:
    for parent, expense in query(
        "SELECT parent, expense FROM children WHERE state = 'queued' ORDER BY expense LIMIT 1"
    ):
        run_child(parent, expense)
    with transaction() as sql:
        for (parent,) in sql("SELECT name FROM parents WHERE state = 'paused'"):
            states = {
                state for (state,) in sql("SELECT state FROM children WHERE parent = ?", parent)
            }
            if "queued" in states:
                continue
            if FIXED and "failed" in states:
                sql("UPDATE parents SET state = 'failed' WHERE name = ?", parent)
            else:
                sql("UPDATE parents SET state = 'finished' WHERE name = ?", parent)
                sql("DELETE FROM children WHERE parent = ? AND state = 'finished'", parent)


def handle(_path: str, body: Json) -> Response:
    if not body:
        return 200, dict(query("SELECT name, state FROM parents"))
    with transaction() as sql:
        if sql("INSERT OR IGNORE INTO parents VALUES (?, 'paused') RETURNING name", body["report"]):
            for expense in body["expenses"]:
                sql("INSERT INTO children (parent, expense) VALUES (?, ?)", body["report"], expense)
    return 200, {}


migrate()
every(2, work)
serve(handle)

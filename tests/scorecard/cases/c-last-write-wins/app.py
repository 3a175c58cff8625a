"""CORRECT: as an ORM does, each edit loads the row, saves only its own columns, and returns the object in its memory."""

import sys

from kit import serve, test
from postgres_store import query


def handle(path: str, body: dict) -> tuple[int, dict]:
    task = dict(zip(("title", "done"), query("SELECT title, done FROM tasks WHERE id = 1")[0]))
    column = "title" if "title" in body else "done"
    task[column] = body[column]
    query(
        f"UPDATE tasks SET {column} = %s, edited_by = %s WHERE id = 1", task[column], body["user"]
    )
    return 200, task


if sys.argv[1] == "serve":
    serve(handle)
else:
    test("PATCH", "web/tasks/1", {"user": "ann", "title": "Final"})
    test("PATCH", "web/tasks/1", {"user": "bob", "done": False})

"""BUGGY: a debit and its credit are not in one transaction, so an error between them destroys money."""

import sys

from kit import serve, test
from postgres_store import query


def handle(path: str, body: dict) -> tuple[int, dict]:
    query("UPDATE accounts SET cents = cents - %s WHERE name = %s", body["cents"], body["from"])
    query("UPDATE accounts SET cents = cents + %s WHERE name = %s", body["cents"], body["to"])
    return 200, {}


if sys.argv[1] == "serve":
    serve(handle)
elif sys.argv[1] == "check":
    rows = query("SELECT * FROM accounts")
    assert sum(cents for _, cents in rows) == 2000, rows
else:
    test("POST", "web/transfers", {"from": "ann", "to": "bob", "cents": 300})

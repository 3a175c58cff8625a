"""An outbox. Bug: a worker claims a batch, and settles even the rows that another has reclaimed."""

import uuid

from kit import FIXED, call, every, ok
from postgres_store import query

CLAIM = """
UPDATE outbox SET token = %s, claimed_at = now() WHERE name IN (
    SELECT name FROM outbox
    WHERE status = 'pending' AND (token IS NULL OR claimed_at < now() - interval '20 seconds')
    ORDER BY name LIMIT %s FOR UPDATE SKIP LOCKED
) RETURNING name, answer
"""
SETTLE = "UPDATE outbox SET status = %s, attempts = attempts + 1, token = NULL, settled_at = now() WHERE name = %s"


def work() -> None:
    token = uuid.uuid4().hex
    for name, answer in query(CLAIM, token, 1 if FIXED else 10):
        status, _ = call("POST", "crm/leads", {"name": name, "answer": answer}, key=f"lead-{name}")
        result = "done" if ok(status) else "pending"
        if FIXED:
            settled = query(f"{SETTLE} AND token = %s RETURNING name", result, name, token)
        else:
            settled = query(f"{SETTLE} RETURNING name", result, name)
        if settled:
            print(f"The submission of {name} is {result}")


every(5, work)

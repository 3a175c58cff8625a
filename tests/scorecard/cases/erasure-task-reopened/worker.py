"""Erases accounts. Bug: the erasure has a lease, but its tasks are updated by their key alone."""

import uuid

from kit import FIXED, call, every, ok
from postgres_store import query, transaction

CLAIM = """
UPDATE erasures SET status = 'running', lease_id = %s, lease_until = now() + interval '20 seconds'
WHERE account = (
    SELECT account FROM erasures
    WHERE status = 'pending' OR (status = 'running' AND lease_until < now())
    LIMIT 1 FOR UPDATE SKIP LOCKED
) RETURNING account
"""
OPEN = "SELECT object FROM tasks WHERE account = %s AND status != 'completed' ORDER BY object"
RENEW = "UPDATE erasures SET lease_until = now() + interval '20 seconds' WHERE lease_id = %s RETURNING account"
RECORD = (
    "UPDATE tasks SET status = %s, completed_at = CASE WHEN %s THEN now() END WHERE object = %s"
)
RELEASE = "UPDATE erasures SET status = %s, lease_id = NULL, lease_until = NULL WHERE lease_id = %s"


def work() -> None:
    lease = uuid.uuid4().hex
    for (account,) in query(CLAIM, lease):
        all_gone = True
        for (name,) in query(OPEN, account):
            if FIXED and not query(RENEW, lease):
                return
            status, _ = call("DELETE", f"bucket/objects/{name}")
            gone = ok(status) or status == 404
            all_gone &= gone
            with transaction(autocommit=not FIXED) as sql:
                if FIXED and not sql(RENEW, lease):
                    return
                sql(RECORD, "completed" if gone else "failed", gone, name)
        query(RELEASE, "completed" if all_gone else "pending", lease)


every(5, work)

"""Halves each memory's weight once. Bug: a pass neither renews nor checks its scope's lease."""

import time
import uuid

from kit import FIXED, every
from postgres_store import query

ACQUIRE = """
UPDATE scopes SET owner = %s, expires_at = now() + interval '20 seconds'
WHERE (owner IS NULL OR expires_at < now())
    AND name = (SELECT min(scope) FROM memories WHERE NOT decayed)
RETURNING name
"""
DUE = "SELECT topic FROM memories WHERE scope = %s AND NOT decayed ORDER BY topic"
DECAY = "UPDATE memories SET weight = weight / 2, decayed = true WHERE topic = %s"
RENEW_AND_DECAY = f"""
WITH held AS (
    UPDATE scopes SET expires_at = now() + interval '20 seconds' WHERE owner = %s RETURNING name
)
{DECAY} AND scope IN (SELECT name FROM held) RETURNING topic
"""


def work() -> None:
    owner = uuid.uuid4().hex
    for (scope,) in query(ACQUIRE, owner):
        for (topic,) in query(DUE, scope):
            time.sleep(2)  # Scores the memory.
            if not FIXED:
                query(DECAY, topic)
            elif not query(RENEW_AND_DECAY, owner, topic):
                return
        query("UPDATE scopes SET owner = NULL, expires_at = NULL WHERE owner = %s", owner)


every(5, work)

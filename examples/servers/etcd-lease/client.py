"""Issues an invoice number from a counter in PostgreSQL, under a lock with an etcd lease."""

import base64
import json
import sys
import time
from contextlib import closing
from http.client import HTTPException
from typing import Any
from urllib.request import urlopen

import psycopg2

URL = "postgres://postgres@db/postgres?connect_timeout=2&keepalives_idle=5&keepalives_interval=2"
LOCK = base64.b64encode(b"counter-lock").decode()
if "--fenced" in sys.argv:
    # The read raises the fence, so an earlier holder cannot write between it and our write.
    READ = "UPDATE counter SET fence = %(revision)s WHERE fence <= %(revision)s RETURNING number"
    WRITE = "UPDATE counter SET number = %(number)s WHERE fence = %(revision)s"
else:
    # The bug: PostgreSQL cannot tell that a write comes from an earlier holder.
    READ = "SELECT number FROM counter"
    WRITE = "UPDATE counter SET number = %(number)s"


def etcd(method: str, **body: object) -> Any:
    url = f"http://etcd:2379/v3/{method}"
    with urlopen(url, json.dumps(body).encode(), timeout=2) as response:
        return json.load(response)


def lock(lease: str) -> int | None:
    """Returns the revision at which the lock was taken, or `None` if it is held."""
    is_free = {"key": LOCK, "target": "CREATE", "create_revision": 0}
    put = {"request_put": {"key": LOCK, "lease": lease}}
    response = etcd("kv/txn", compare=[is_free], success=[put])
    return int(response["header"]["revision"]) if response.get("succeeded") else None


def issue(revision: int) -> bool:
    with closing(psycopg2.connect(URL)) as connection:
        connection.autocommit = True
        db = connection.cursor()
        db.execute(READ, {"revision": revision})
        if not (row := db.fetchone()):
            return False
        number = row[0] + 1
        db.execute(WRITE, {"revision": revision, "number": number})
        if db.rowcount:
            print(json.dumps({"event": "issued", "number": number}))
        return db.rowcount == 1


is_issued = False
while not is_issued:
    try:
        lease = etcd("lease/grant", TTL=2)["ID"]
        if revision := lock(lease):
            is_issued = issue(revision)
        etcd("kv/lease/revoke", ID=lease)
    except (OSError, HTTPException, psycopg2.Error) as error:
        print(f"failed: {error}")
    time.sleep(0 if is_issued else 1)

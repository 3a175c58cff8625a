"""Copies sellers' statuses to a marketplace. Bug: the last event to arrive wins, however old."""

import json
import sys
import urllib.error
import urllib.request

from kit import FIXED, Json, Response, call, every, serve
from sqlite_store import migrate, query


def handle(_path: str, event: Json) -> Response:
    query(
        "INSERT INTO sellers VALUES (?, ?, ?, 0) ON CONFLICT (name) DO UPDATE"
        " SET status = excluded.status, changed_at = excluded.changed_at, synced = 0"
        f" WHERE excluded.changed_at {'>' if FIXED else '<>'} changed_at",
        event["user"],
        event["status"],
        event["created"],
    )
    return 200, {}


def publish(name: str, status: str) -> None:
    """The write is conditional, so that an abandoned attempt cannot replace a later one."""
    url = f"http://api.market.example/shops/{name}"
    headers = {"Content-Type": "application/json"}
    try:
        with urllib.request.urlopen(url, timeout=5) as reply:
            if json.load(reply)["status"] == status:
                return
            headers["If-Match"] = reply.headers["ETag"]
    except urllib.error.HTTPError as error:
        if error.code != 404:
            raise
        headers["If-None-Match"] = "*"
    body = json.dumps({"status": status}).encode()
    urllib.request.urlopen(
        urllib.request.Request(url, body, headers, method="PUT"), timeout=5
    ).close()


def sync() -> None:
    for name, status in query("SELECT name, status FROM sellers WHERE NOT synced"):
        publish(name, status)
        query("UPDATE sellers SET synced = 1 WHERE name = ? AND status = ?", name, status)


if sys.argv[1] == "web":
    migrate()
    every(2, sync)
    serve(handle)
else:
    user = call("GET", "http://api.payouts.example/users/ann")[1]
    shop = call("GET", "http://api.market.example/shops/ann")[1]
    assert user.get("status") == shop.get("status"), f"the marketplace is stale: {shop}"

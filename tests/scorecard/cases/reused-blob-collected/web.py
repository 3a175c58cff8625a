"""A catalogue of content-addressed blobs. Bug: a reused blob keeps its age, and is collected."""

import hashlib
import json
import time
from urllib.request import Request, urlopen

from kit import FIXED, Json, Response, call, every, must, ok, serve
from sqlite_store import migrate, query, transaction

MIN_AGE = 30


def collect() -> None:
    started = time.time()
    live = {digest for (digest,) in query("SELECT digest FROM pointers")}
    for blob in must("GET", "bucket/blobs")["items"]:
        if blob["digest"] in live:
            continue
        url = f"http://bucket/blobs/{blob['digest']}"
        with urlopen(url, timeout=5) as reply:
            tag, modified = reply.headers["ETag"], json.load(reply)["modified_at"]
        if modified < started - MIN_AGE:
            urlopen(Request(url, headers={"If-Match": tag}, method="DELETE"), timeout=5).close()


def handle(path: str, body: Json) -> Response:
    name = path.removeprefix("/tables/")
    if not body:
        for (digest,) in query("SELECT digest FROM pointers WHERE name = ?", name):
            return 200, {"columns": must("GET", f"bucket/blobs/{digest}")["columns"]}
        return 404, {}
    started = time.time()
    digest = hashlib.sha256(body["columns"].encode()).hexdigest()
    url = f"bucket/blobs/{digest}"
    if FIXED or not ok(call("GET", url)[0]):
        must("PUT", url, {"digest": digest, "columns": body["columns"], "modified_at": started})
    with transaction() as sql:
        if time.time() - started > MIN_AGE / 2:
            return 503, {}
        if not sql("SELECT 1 FROM pointers WHERE name = ? AND version >= ?", name, body["version"]):
            sql("REPLACE INTO pointers VALUES (?, ?, ?)", name, digest, body["version"])
    return 200, {}


migrate()
every(20, collect)
serve(handle)

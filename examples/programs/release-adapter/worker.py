"""Carries out the adapter's changes. FENCED and STABLE_KEYS each fix one bug."""

import os
import time
from typing import Any

from calls import call


def operation_id(job: dict[str, Any]) -> str:
    if os.environ.get("STABLE_KEYS"):
        return str(job["id"])
    # The bug: two changes that start in the same second share this id.
    return f"{job['run']}-{int(time.time())}"


def carry_out(job: dict[str, Any]) -> None:
    key = {"Idempotency-Key": operation_id(job)}
    while True:
        etag = call("GET", job["url"]).etag
        if not call("POST", "http://adapter/owns", job).body:
            return
        # The bug: the lease can expire here, and only the API can then stop the write.
        fence = {}
        if os.environ.get("FENCED"):
            fence = {"If-Match": etag} if etag else {"If-None-Match": "*"}
        if call("PUT", job["url"], job["value"], key | fence).status != 412:
            call("POST", "http://adapter/finish", job)
            return


while True:
    if job := call("POST", "http://adapter/claim").body:
        carry_out(job)
    else:
        time.sleep(2)

"""`write` stores keys through etcd's JSON gateway. `check` reads them from every member."""

import itertools
import json
import sys
import time
from base64 import b64decode, b64encode
from http.client import HTTPException
from typing import Any
from urllib.request import urlopen

MEMBERS = ["etcd-1", "etcd-2", "etcd-3"]
WRITES = {f"key-{n}": f"value-{n}" for n in range(3)}


def call(members: list[str], method: str, **fields: str) -> Any:
    """Tries the members in turn until one answers."""
    body = {name: b64encode(text.encode()).decode() for name, text in fields.items()}
    for member in itertools.cycle(members):
        url = f"http://{member}:2379/v3/kv/{method}"
        try:
            with urlopen(url, json.dumps(body).encode(), timeout=3) as response:
                return json.load(response)
        except (OSError, HTTPException) as error:
            print(f"retrying after {member}: {error}")
            time.sleep(0.5)


def check(members: list[str], key: str) -> None:
    """Reads are linearizable, so no member may miss an acknowledged write."""
    pairs = call(members, "range", key=key).get("kvs", [])
    values = [b64decode(pair["value"]).decode() for pair in pairs]
    assert values == [WRITES[key]], f"{key} is {values} on {members}"


if sys.argv[1] == "write":
    for n, (key, value) in enumerate(WRITES.items()):
        members = MEMBERS[n:] + MEMBERS[:n]
        call(members, "put", key=key, value=value)
        print(json.dumps({"event": "acknowledged", "key": key}))
        check(members[::-1], key)
else:
    for member, key in itertools.product(MEMBERS, WRITES):
        check([member], key)

"""Polls the store for a lease, does the job and writes its result."""

import json
import socket
import sys
import time
from http.client import HTTPException
from urllib.request import Request, urlopen


def call(method: str, path: str, body: object = None) -> object:
    data = None if body is None else json.dumps(body).encode()
    request = Request(f"http://store:8000{path}", data, method=method)
    with urlopen(request, timeout=5) as response:
        return json.load(response)


while True:
    try:
        epoch = call("POST", "/lease")
        if epoch is not None:
            print(json.dumps({"event": "leased", "epoch": epoch}))
            time.sleep(1)  # The job takes a small part of the 30-second lease.
            call("PUT", "/result", {"epoch": epoch, "result": socket.gethostname()})
    except (OSError, HTTPException, ValueError) as error:
        print(error, file=sys.stderr)
    time.sleep(10)

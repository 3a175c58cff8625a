"""Edits a page twice. With `check`, compares its HTML with the last edit."""

import sys
import time
from http.client import HTTPException
from urllib.request import Request, urlopen


def request(method: str, body: bytes | None = None) -> str:
    while True:
        try:
            with urlopen(
                Request("http://api:8000/home", body, method=method), timeout=5
            ) as answer:
                return str(answer.read().decode())
        except (OSError, HTTPException):
            time.sleep(1)


if sys.argv[1:] == ["check"]:
    page = request("GET")
    if page != "<p>final</p>":
        sys.exit(f"the page is stale: {page}")
else:
    request("PUT", b"draft")
    time.sleep(3)
    request("PUT", b"final")
    while request("GET") != "<p>final</p>":
        time.sleep(2)

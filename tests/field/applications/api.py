"""The HTTP client of the workloads without rules. sweep.py copies it beside each of them."""

import json
import time
from base64 import b64encode
from collections.abc import Collection
from http.client import HTTPException
from typing import Any
from urllib.error import HTTPError
from urllib.request import HTTPCookieProcessor, Request, build_opener

# urllib3 and most other libraries repeat only these by default.
IDEMPOTENT = ("GET", "PUT", "DELETE")
EVERY_METHOD = (*IDEMPOTENT, "POST", "PATCH")
BACKOFF_S = (1, 2, 4)


def basic_auth(user: str, password: str) -> dict[str, str]:
    return {"Authorization": "Basic " + b64encode(f"{user}:{password}".encode()).decode()}


class Api:
    """Sends JSON, keeps cookies, and repeats the `retried` methods after a transient error."""

    def __init__(self, url: str, headers: dict[str, str], retried: Collection[str] = ()) -> None:
        self.url, self.retried = url, retried
        self.headers = {"Content-Type": "application/json", "Accept": "application/json"} | headers
        self.opener = build_opener(HTTPCookieProcessor)

    def __call__(self, method: str, path: str, body: object = None) -> Any:
        data = None if body is None else json.dumps(body).encode()
        for delay in BACKOFF_S if method in self.retried else ():
            try:
                return self._send(method, path, data)
            except HTTPError as error:
                if error.code != 429 and error.code < 500:
                    raise
            except (OSError, HTTPException):
                pass
            time.sleep(delay)
        return self._send(method, path, data)

    def _send(self, method: str, path: str, data: bytes | None) -> Any:
        request = Request(self.url + path, data, self.headers, method=method)
        with self.opener.open(request, timeout=10) as response:
            content = response.read()
            is_json = response.headers.get_content_type() == "application/json"
            return json.loads(content) if content and is_json else None

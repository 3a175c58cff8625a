"""JSON over HTTP."""

import http.client
import json
import time
import urllib.error
import urllib.request
from typing import Any, NamedTuple


class Response(NamedTuple):
    status: int
    body: Any
    etag: str | None


def call(
    method: str, url: str, body: Any = None, headers: dict[str, str] | None = None
) -> Response:
    """Sends a request until it gets a definite response."""
    data = None if body is None else json.dumps(body).encode()
    headers = {"Content-Type": "application/json", **(headers or {})}
    while True:
        request = urllib.request.Request(url, data, headers, method=method)
        try:
            with urllib.request.urlopen(request, timeout=3) as response:
                return Response(
                    response.status, json.load(response), response.headers["ETag"]
                )
        except urllib.error.HTTPError as error:
            if error.code < 500 and error.code not in (409, 429):
                return Response(error.code, None, None)
        except (OSError, http.client.HTTPException):
            pass
        time.sleep(1)

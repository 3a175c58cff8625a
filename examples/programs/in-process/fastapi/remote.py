"""Sends the requests of every `TestClient` to SERVER_URL: `python3 -m pytest -p remote`."""

import os
from typing import Any
from unittest.mock import patch

from starlette.testclient import TestClient

# It comes from httpx or from httpx2, whichever Starlette has found.
HttpClient: Any = TestClient.__bases__[0]


class RemoteClient(HttpClient):  # type: ignore[misc]
    __test__ = False  # pytest would collect it under the name `TestClient`.

    def __init__(self, app: object, *_arguments: object, **options: Any) -> None:
        self.app = app
        super().__init__(
            base_url=os.environ["SERVER_URL"],
            headers=options.get("headers"),
            cookies=options.get("cookies"),
            follow_redirects=options.get("follow_redirects", True),
            timeout=30,
        )


patch("starlette.testclient.TestClient", RemoteClient).start()
patch("fastapi.testclient.TestClient", RemoteClient).start()

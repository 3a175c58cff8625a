"""Sends the requests of every `TestClient` to SERVER_URL: `python3 -m pytest -p remote`."""

import os
from typing import Any
from unittest.mock import patch

import httpx


class RemoteClient(httpx.Client):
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

"""Sends the requests of Django's test client to SERVER_URL: `manage.py test --testrunner remote.Runner`."""

import json
import os
from contextlib import closing
from functools import cached_property
from http.client import HTTPConnection
from typing import Any
from unittest import TestSuite
from unittest.mock import patch
from urllib.parse import urlsplit

from django.conf import settings
from django.core.handlers.wsgi import WSGIRequest
from django.http import HttpResponse
from django.test import TestCase, TransactionTestCase
from django.test.client import ClientHandler
from django.test.runner import DiscoverRunner

CSRF_TOKEN = "0" * 32


class Response(HttpResponse):
    """Adds the attributes of a redirect, and of Django REST framework's response."""

    @property
    def url(self) -> str:
        return self["Location"]

    @cached_property
    def data(self) -> Any:
        return json.loads(self.content) if self.content else None


def forward(handler: ClientHandler, environ: dict[str, Any]) -> HttpResponse:
    if getattr(handler, "_force_user", None) or getattr(handler, "_force_token", None):
        raise RuntimeError(
            "force_authenticate() cannot reach the server: use credentials() or force_login()"
        )
    request = WSGIRequest(environ)
    headers = {name: value for name, value in request.headers.items() if name != "Host"}
    if not handler.enforce_csrf_checks:
        # The test client skips this check, but a real server does not.
        cookies = headers.get("Cookie", "")
        headers["Cookie"] = f"{cookies}; {settings.CSRF_COOKIE_NAME}={CSRF_TOKEN}"
        headers["X-CSRFToken"] = CSRF_TOKEN
    address = urlsplit(os.environ["SERVER_URL"]).netloc
    with closing(HTTPConnection(address, timeout=30)) as server:
        method = environ["REQUEST_METHOD"]
        server.request(method, request.get_full_path(), request.body, headers)
        answer = server.getresponse()
        response = Response(answer.read(), status=answer.status)
    for name, value in answer.getheaders():
        if name.lower() == "set-cookie":
            response.cookies.load(value)
        elif name.lower() == "location" and urlsplit(value).netloc == address:
            # The test knows the server by another name.
            host = environ.get("HTTP_HOST", environ["SERVER_NAME"])
            response[name] = value.replace(address, host, 1)
        else:
            response[name] = value
    vars(response)["wsgi_request"] = request
    return response


def redirect_test_client() -> None:
    patch.object(ClientHandler, "__call__", forward).start()
    # The server sees only committed rows. Each test now empties the tables when it ends.
    patch.object(
        TestCase, "_databases_support_transactions", return_value=False
    ).start()


class Runner(DiscoverRunner):
    def setup_test_environment(self, **options: Any) -> None:
        super().setup_test_environment(**options)
        redirect_test_client()

    def setup_databases(self, **_options: Any) -> list[Any]:
        """Uses the server's database instead of creating one."""
        return []

    def run_suite(self, suite: TestSuite, **options: Any) -> Any:
        """Keeps the last test's rows, without which a late retry would do nothing."""
        with_rows = [test for test in suite if isinstance(test, TransactionTestCase)]
        for last in with_rows[-1:]:
            patch.object(last, "_fixture_teardown").start()
        return super().run_suite(suite, **options)

"""Tests the Django recipe's `remote.py`, which must be on PYTHONPATH, against a server on loopback."""

import os
import sys
from threading import Thread
from wsgiref.simple_server import make_server

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponseRedirect
from django.urls import path
from remote import Runner

# Django REST framework reads the settings when it is imported.
settings.configure(
    SECRET_KEY="example",
    ALLOWED_HOSTS=["127.0.0.1"],
    ROOT_URLCONF=__name__,
    MIDDLEWARE=["django.middleware.csrf.CsrfViewMiddleware"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    REST_FRAMEWORK={"UNAUTHENTICATED_USER": None, "DEFAULT_AUTHENTICATION_CLASSES": []},
)

from rest_framework.decorators import api_view
from rest_framework.request import Request
from rest_framework.response import Response
from rest_framework.test import APISimpleTestCase, APITestCase


def echo(request: Request) -> Response:
    if request.method == "DELETE":
        return Response(status=204)
    return Response({"body": request.data, "login": request.headers.get("Authorization")})


urlpatterns = [
    path("echo", api_view(["GET", "POST", "DELETE"])(echo)),
    path("save", lambda _: HttpResponseRedirect("/echo")),
    path("moved", lambda _: HttpResponseRedirect("/echo", status=307)),
    path("absolute", lambda request: HttpResponseRedirect(request.build_absolute_uri("/echo"))),
]


class Redirects(APITestCase):
    def test_targets(self) -> None:
        for follow in (False, True):
            self.assertRedirects(self.client.post("/save", follow=follow), "/echo")
            self.assertRedirects(self.client.post("/absolute", follow=follow), "http://testserver/echo")

    def test_a_307_keeps_the_body(self) -> None:
        response = self.client.post("/moved", {"a": [1]}, format="json", follow=True)
        self.assertEqual(response.data["body"], {"a": [1]})


class WithoutDatabase(APISimpleTestCase):
    def test_credentials(self) -> None:
        self.client.credentials(HTTP_AUTHORIZATION="Token a")
        self.assertEqual(self.client.post("/echo", {"a": 1}).data, {"body": {"a": "1"}, "login": "Token a"})

    def test_no_content(self) -> None:
        self.assertIsNone(self.client.delete("/echo").data)

    def test_a_forced_login_is_refused(self) -> None:
        self.client.force_authenticate(token="a")
        with self.assertRaisesMessage(RuntimeError, "use credentials()"):
            self.client.get("/echo")


server = make_server("127.0.0.1", 0, get_wsgi_application())
Thread(target=server.serve_forever, daemon=True).start()
os.environ["SERVER_URL"] = f"http://127.0.0.1:{server.server_port}"
sys.exit(Runner().run_tests([__name__]))

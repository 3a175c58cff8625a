"""A server that charges under a key, apart from the route in KEYLESS, and its tests."""

import os
import sys
import time

import light_http

numbers = {}


def send(host, method, path, body="", headers=None):
    return light_http.request(host, method, path, body, headers, timeout=20).status


def charge(route):
    headers = {"Content-Type": "application/json"}
    if route != os.getenv("KEYLESS"):
        number = numbers.setdefault(route, len(numbers))
        headers["Idempotency-Key"] = f"charge-{number}" if os.getenv("COUNTED") else route
    if send("api", "POST", "/charges", f'{{"for": "{route}"}}', headers) == 422:
        raise KeyError(route)


def work(route):
    if route == "order":
        began = time.monotonic()
        send("api", "GET", "/rates")
        is_slow = time.monotonic() > began + 1
        send("api", "GET", "/taxes")
        if is_slow and os.getenv("IF_SLOW") == "charge":
            charge(route)
    if os.getenv("WITH_POSTAGE"):
        charge(f"{route}-postage")
    try:
        charge(route)
    except OSError:
        charge(route)


def handle(request):
    try:
        work(request.path.strip("/").removeprefix("pay?as="))
    except KeyError:
        return
    request.respond(204)


if sys.argv[1] == "serve":
    light_http.Server(handle).serve_forever()
elif sys.argv[1] != "test::unit":
    assert sys.argv[1] != "test::dependent"
    for step in sys.argv[1].removeprefix("test::").split():
        assert send("web", "POST", f"/{step}") == 204

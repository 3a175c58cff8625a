"""A stand-in for a tool server with OAuth. Access lasts 15 minutes, and a refresh token works once."""

import time

from web import server

LIFE = 900
current = 0


def route(method, path, token):
    global current
    if path == "/tool":
        return (200 if token > time.time() else 401), {}
    if path == "/token" and token != current:
        return 400, "invalid_grant"
    current += 1
    return 200, {"access": time.time() + LIFE, "refresh": current}


server(route).serve_forever()

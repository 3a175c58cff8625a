"""A stand-in for a tool server with OAuth. Access lasts 15 minutes, and a refresh token works once.

A retry of a refresh carries the same request id, and receives the same refresh token.
"""

import time

from web import server

LIFE = 900
current, last_request = 0, None


def route(method, path, token):
    global current, last_request
    if path == "/tool":
        return (200 if token > time.time() else 401), {}
    if path == "/token" and token != last_request:
        if token[0] != current:
            return 400, "invalid_grant"
        current, last_request = current + 1, token
    return 200, {"access": time.time() + LIFE, "refresh": current}


server(route).serve_forever()

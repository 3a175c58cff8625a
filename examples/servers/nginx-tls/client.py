"""Writes items over HTTPS, or checks that every item is there."""

import ssl
import sys
import time
from contextlib import closing
from http.client import HTTPConnection, HTTPException, HTTPSConnection

HOST = "api.example.com"
ITEMS = {f"/items/{number}": f"value-{number}" for number in range(4)}


def request(connection: HTTPConnection, method: str, path: str, body: str | None = None) -> str | None:
    """Retries an idempotent request until it succeeds. Returns the response, or None for a 404."""
    while True:
        try:
            with closing(connection):
                connection.request(method, path, body)
                response = connection.getresponse()
                if response.status == 200:
                    return response.read().decode()
                if response.status == 404:
                    return None
                print("retrying:", response.status)
        except ssl.SSLCertVerificationError:
            raise
        except (OSError, HTTPException) as error:
            print("retrying:", repr(error))
        time.sleep(1)


certificate = request(HTTPConnection(HOST, timeout=2), "GET", "/cert.pem")
proxy = HTTPSConnection(HOST, timeout=2, context=ssl.create_default_context(cadata=certificate))
match sys.argv[1]:
    case "write":
        for path, value in ITEMS.items():
            request(proxy, "PUT", path, value)
            time.sleep(0.1)
    case "check":
        found = {path: request(proxy, "GET", path) for path in ITEMS}
        if found != ITEMS:
            sys.exit(f"wrote {ITEMS}, but read {found}")

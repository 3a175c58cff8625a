"""Sends three items, and retries each until it is accepted."""

import http.client
import time

for item in ("a", "b", "c"):
    while True:
        try:
            api = http.client.HTTPConnection("api", 8000, timeout=10)
            api.request("POST", "/" + item)
            if api.getresponse().status == 200:
                break
        except (OSError, http.client.HTTPException):
            pass
        time.sleep(1)

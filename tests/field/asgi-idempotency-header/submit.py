"""Repeats one request, with the same key, until it succeeds."""

import http.client
import json
import time

print(json.dumps({"event": "requested", "order": "o1"}), flush=True)
while True:
    try:
        api = http.client.HTTPConnection("api", 8000, timeout=10)
        api.request("POST", "/orders/o1", headers={"Idempotency-Key": "o1"})
        status = api.getresponse().status
        print(json.dumps({"event": "answered", "status": status}), flush=True)
        if status == 200:
            break
    except (OSError, http.client.HTTPException) as error:
        print(repr(error), flush=True)
    time.sleep(5)

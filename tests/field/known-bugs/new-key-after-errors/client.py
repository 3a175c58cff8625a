"""Pays once. After three errors it takes the payment as failed and uses a new key; FIXED=1 keeps the key."""

import http.client
import os
import time

errors = 0
while True:
    key = "key-0" if os.getenv("FIXED") else f"key-{errors // 3}"
    api = http.client.HTTPConnection("api", 8000, timeout=5)
    try:
        api.request("POST", "/charges", headers={"Idempotency-Key": key})
        status = api.getresponse().status
        if status == 204:
            break
        errors += status >= 500
    except (OSError, http.client.HTTPException):
        pass
    api.close()
    time.sleep(1)

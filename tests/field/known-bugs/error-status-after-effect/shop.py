"""Creates payments. It retries what it believes had no effect: a failed connect and a 5xx. FIXED=1 sends a key."""

import http.client
import json
import os
import time


def pay(order):
    headers = {"Idempotency-Key": order} if os.getenv("FIXED") else {}
    while True:
        provider = http.client.HTTPConnection("provider", 8000, timeout=10)
        try:
            provider.connect()
        except OSError:
            time.sleep(1)
            continue
        try:
            provider.request("POST", "/payments/" + order, headers=headers)
            if provider.getresponse().status < 500:
                return "paid"
        except (OSError, http.client.HTTPException):
            return "unknown"
        time.sleep(1)


for order in ("o1", "o2", "o3"):
    print(json.dumps({"event": "checkout", "order": order, "result": pay(order)}))

"""Submits two orders to the web server."""

import json
import time
from http.client import HTTPException
from urllib.request import Request, urlopen

for order in ("order-1", "order-2"):
    body = json.dumps({"order": order}).encode()
    request = Request("http://web:8000/orders", body, {"Content-Type": "application/json"})
    while True:
        try:
            urlopen(request, timeout=10).close()
            break
        except (OSError, HTTPException) as error:
            print(error, flush=True)
            time.sleep(1)

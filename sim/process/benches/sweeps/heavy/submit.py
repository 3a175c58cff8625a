"""Submits two orders and waits until they are done."""

import http.client
import json
import time


def call(method: str, path: str, body: str | None = None) -> object:
    while True:
        try:
            connection = http.client.HTTPConnection("api", 8000, timeout=10)
            connection.request(method, path, body, {"content-type": "application/json"})
            response = connection.getresponse()
            if response.status == 200:
                return json.load(response)
        except (OSError, http.client.HTTPException):
            pass
        time.sleep(1)


for order in (1, 2):
    call("POST", "/orders", json.dumps({"order_id": order}))
while call("GET", "/open"):
    time.sleep(2)

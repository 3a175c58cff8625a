"""Places an order and changes it, and waits for its job each time."""

import json
import time
from urllib.request import Request, urlopen

URL = "http://web:8000/orders/701"

for item in ["mug", "plate"]:
    urlopen(Request(URL, json.dumps({"item": item}).encode(), method="PUT"), timeout=20)
    for _ in range(15):
        time.sleep(2)
        if json.load(urlopen(URL, timeout=20)) == {"item": item, "state": "done"}:
            break
    else:
        raise SystemExit("the order is not done")

"""Waits until the job has a result."""

import json
import sys
import time
from http.client import HTTPException
from urllib.request import urlopen

result = None
while result is None:
    time.sleep(10)
    try:
        with urlopen("http://store:8000/result", timeout=5) as response:
            result = json.load(response)
    except (OSError, HTTPException, ValueError) as error:
        print(error, file=sys.stderr)
print(f"the result is from {result}")

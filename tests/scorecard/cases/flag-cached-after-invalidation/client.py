import sys
import time

from kit import test

URL = "http://web/flags/search"
if sys.argv[1] == "visitor":
    assert test("GET", URL)["value"] in ("on", "off")
else:
    time.sleep(2)
    test("PUT", URL, {"value": "on"})
    assert test("GET", URL)["value"] == "on"

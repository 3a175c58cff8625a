import json
import sys
import time

from kit import test

start, field, value = {"phone": (0, "bio", "Chemist"), "laptop": (2, "city", "Leeds")}[sys.argv[1]]
time.sleep(start)
test("PATCH", "http://web/users/ann", {field: value})
time.sleep(5)
profile = test("GET", "http://web/users/ann")
print(json.dumps({"event": "reloaded", "value": profile[field]}))
assert profile[field] == value

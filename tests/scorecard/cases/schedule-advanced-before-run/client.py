import time

from kit import test

test("PUT", "http://web/jobs/planning", {"text": "Planning starts soon", "starts_in": 3})
time.sleep(8)
assert test("GET", "http://web/jobs/planning")["last_status"] == "ok"

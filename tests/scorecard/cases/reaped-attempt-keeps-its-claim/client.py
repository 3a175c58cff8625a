import time

from kit import test

test("PUT", "http://web/runs/1", {"topic": "tides"}, expect=202)
time.sleep(18)
assert len(test("GET", "http://web/runs/1")["messages"]) == 3

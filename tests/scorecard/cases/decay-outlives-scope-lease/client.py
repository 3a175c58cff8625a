import time

from kit import test

test("POST", "web/memories", {"user": "ann", "topic": "diet", "weight": 80})
test("POST", "web/memories", {"user": "ann", "topic": "travel", "weight": 60})
time.sleep(15)
assert test("GET", "web/memories") == {"diet": 40, "travel": 30}

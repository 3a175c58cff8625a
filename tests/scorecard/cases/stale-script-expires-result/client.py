import time

from kit import test

test("POST", "web/jobs", {"names": ["north", "south"]})
time.sleep(20)
assert len(test("GET", "web/results")) == 2

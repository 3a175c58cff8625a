import time

from kit import test

test("POST", "web/jobs", {"names": ["north", "south", "west"]})
time.sleep(30)
assert len(test("GET", "web/results")) == 3

import time

from kit import test

test("PUT", "http://web/batches/monday", {"readings": {"attic": 14, "hall": 19, "cellar": 9}}, 202)
time.sleep(8)
assert len(test("GET", "http://web/readings")) == 3

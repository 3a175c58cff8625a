import time

from kit import test

test("PUT", "http://web/batches/spring", {"titles": ["Jazz night", "Organ recital"]}, expect=202)
time.sleep(14)
assert test("GET", "http://web/batches/spring")["status"] == "completed"

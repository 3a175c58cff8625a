import time

from kit import test

test("PUT", "http://web/jobs/1", {"build": "nightly"}, expect=202)
time.sleep(20)
assert test("GET", "http://web/jobs/1")["result"] == "passed"

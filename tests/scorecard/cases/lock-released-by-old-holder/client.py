import time

from kit import test

for day, units in ((1, 10), (2, 25), (3, 40)):
    test("PUT", f"http://web/usage/{day}", {"units": units}, expect=202)
time.sleep(25)
assert test("GET", "http://web/total")["total"] == 75

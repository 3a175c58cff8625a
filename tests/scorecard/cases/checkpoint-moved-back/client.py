import time

from kit import test

for product in ("mug", "pot"):
    test("POST", "store/events", {"product": product})
time.sleep(12)
assert test("GET", "store/checkpoint") == {"position": 2}

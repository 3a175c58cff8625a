import time

from kit import test

test("POST", "web/runners", {"name": "linux-a"})
time.sleep(6)
assert test("GET", "web/runners") == {"linux-a": "active"}

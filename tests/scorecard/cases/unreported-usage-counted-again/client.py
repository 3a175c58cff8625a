import time

from kit import test

test("PUT", "http://web/usage/export", {"quantity": 40}, 202)
test("PUT", "http://web/usage/render", {"quantity": 2}, 202)
time.sleep(8)
assert test("GET", "http://web/meter")["total"] == 42

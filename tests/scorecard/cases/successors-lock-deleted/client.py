import time

from kit import test

for name in ("insurance", "licence", "permit"):
    test("POST", "web/documents", {"name": name, "days_left": 7})
time.sleep(20)
assert len(test("GET", "web/notices")["notices"]) == 3

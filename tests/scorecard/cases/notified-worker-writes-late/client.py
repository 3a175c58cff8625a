import time

from kit import test

for check in [701, 702]:
    time.sleep(1)
    test("POST", "web/checks", {"id": check})

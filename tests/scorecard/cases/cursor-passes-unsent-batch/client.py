import time
from concurrent.futures import ThreadPoolExecutor

from kit import test

with ThreadPoolExecutor() as pool:
    handbook = pool.submit(test, "PUT", "http://web/documents/handbook", {"pages": 30})
    time.sleep(0.5)
    test("PUT", "http://web/documents/memo", {"pages": 1})
    handbook.result()
time.sleep(10)
assert test("GET", "http://web/backlog") == {"waiting": 0}

import time

from kit import test

test("POST", "web/submissions", {"name": "ann", "answer": "demo"})
test("POST", "web/submissions", {"name": "ben", "answer": "quote"})
time.sleep(12)
assert test("GET", "web/submissions") == {"ann": "done", "ben": "done"}

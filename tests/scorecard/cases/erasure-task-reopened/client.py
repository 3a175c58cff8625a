import time

from kit import test

test("POST", "web/erasures", {"account": "ann"})
time.sleep(10)
assert test("GET", "web/tasks") == {"ann-photo": "completed", "ann-resume": "completed"}

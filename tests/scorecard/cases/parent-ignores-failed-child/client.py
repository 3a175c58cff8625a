import time

from kit import test

test("POST", "web/exports", {"report": "march", "expenses": ["hotel", "taxi"]})
time.sleep(10)
assert test("GET", "web/exports") == {"march": "finished"}

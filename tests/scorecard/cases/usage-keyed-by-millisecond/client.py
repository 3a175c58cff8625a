import sys
import time

from kit import test

run, seconds, tokens = sys.argv[1:]
time.sleep(int(seconds))
test("POST", "web/shutdowns", {"run": run, "tokens": int(tokens)})
time.sleep(8)
assert test("GET", "web/usage") == {"tokens": 950}

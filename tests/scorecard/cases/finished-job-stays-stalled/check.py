import time

from kit import must

time.sleep(30)
results = must("GET", "web/texts")
assert "failed" not in results.values(), results

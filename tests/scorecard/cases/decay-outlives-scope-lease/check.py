import time

from kit import must

time.sleep(30)
weights = must("GET", "web/memories")
assert weights.get("diet", 40) >= 40 and weights.get("travel", 30) >= 30, weights

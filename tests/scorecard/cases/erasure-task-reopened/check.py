import time

from kit import must

time.sleep(30)
tasks = must("GET", "web/tasks")
assert "failed" not in tasks.values(), tasks

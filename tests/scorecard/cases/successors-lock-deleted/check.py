import time

from kit import must

time.sleep(30)
notices = must("GET", "web/notices")["notices"]
assert len(notices) == len(set(notices)), notices

import time

from framework import call

for status in ["required", "verified"]:
    call("PUT", "http://payouts/v1/sellers/2007", {"verification": status})
    time.sleep(2)

"""A user subscribes through Checkout, gives notice, and then cancels at once."""

import time

from api import IDEMPOTENT, Api

WEB = "http://web:8000"

browser = Api("", {}, IDEMPOTENT)
browser("GET", browser("POST", f"{WEB}/checkout")["url"])
time.sleep(5)
browser("POST", f"{WEB}/notice")
time.sleep(5)
browser("POST", f"{WEB}/cancel")

import time

from kit import test

test("PUT", "http://web/invitations/ann", {"to": "ann@example.com"}, expect=202)
time.sleep(6)
assert test("GET", "http://web/invitations/ann")["status"] == "sent"

import time

from kit import test

members = ["ann@a.example", "bob@b.example", "cy@c.example"]
test("PUT", "http://web/notices/closure", {"to": members, "text": "We are closed on Friday."}, 202)
time.sleep(8)
assert test("GET", "http://web/notices/closure") == {"status": "sent"}

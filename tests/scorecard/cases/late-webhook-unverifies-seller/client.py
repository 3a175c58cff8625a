import time

from kit import must, test

for status in ("documents_required", "verified"):
    must("PUT", "http://api.payouts.example/users/ann", {"status": status})
    time.sleep(5)
assert test("GET", "http://api.market.example/shops/ann")["status"] == "verified"

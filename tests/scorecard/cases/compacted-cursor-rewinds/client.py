from kit import test

for delivery, code in (("d1", 503), ("d2", 200), ("d3", 503)):
    test("POST", "http://log/deliveries", {"id": delivery, "code": code})
test("PUT", "http://reports/reports/outage", {"code": 503})
assert test("GET", "http://reports/reports/outage")["deliveries"] == ["d3", "d1"]

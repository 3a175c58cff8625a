import time

from kit import test

test("POST", "sensor/readings", {"period": "morning", "degrees": 11})
time.sleep(5)
test("POST", "sensor/readings", {"period": "noon", "degrees": 19})
assert test("GET", "gateway/readings") == {"morning": 11, "noon": 19}

from kit import test

test("POST", "web/reservations", {"id": "r1", "sku": "mug", "quantity": 3})
test("POST", "web/reservations", {"id": "r2", "sku": "mug", "quantity": 5})
test("POST", "web/reservations/release", {"id": "r1"})
assert test("GET", "web/stock") == {"mug": 5}

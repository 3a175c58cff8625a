from kit import test

test("POST", "http://web/payments/7/refunds", {"item": "kettle", "amount": 1500})
assert test("GET", "http://web/payments/7")["refunded"] == 1500

from kit import test

test("POST", "web/send", {"intent": "rent", "to": "ann", "amount": 400})
test("POST", "web/send", {"intent": "lunch", "to": "ben", "amount": 12})

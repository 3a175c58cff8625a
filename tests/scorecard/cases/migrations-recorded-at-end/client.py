from kit import test

assert len(test("GET", "web/places")["places"]) == 4

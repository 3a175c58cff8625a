from kit import test

test("POST", "web/images", {"moth": 2, "wasp": 3})

from kit import test

values = {"colour": "red", "size": "large", "shape": "round", "finish": "matt", "origin": "Peru"}
for key, value in values.items():
    test("PUT", f"web/keys/{key}", {"value": value})
assert test("GET", "web/keys") == values

from kit import test

URL = "http://web/templates/reminder"
assert test("GET", URL) == {"text": "Come to the old office"}
test("PUT", URL, {"text": "Come to the new office"})
assert test("GET", URL) == {"text": "Come to the new office"}

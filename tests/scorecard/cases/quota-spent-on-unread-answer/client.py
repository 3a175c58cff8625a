from kit import test

assert test("POST", "http://web/users/ann/summaries", {"topic": "shipping news"})["text"]
assert test("GET", "http://web/users/ann/quota")["used"] == 1

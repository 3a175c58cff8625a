import time

from kit import test

test("POST", "web/texts", {"name": "memo", "text": "lunch at noon"})
test("POST", "web/texts", {"name": "sign", "text": "wet paint"})
time.sleep(15)
assert test("GET", "web/texts") == {"memo": "3 words", "sign": "2 words"}

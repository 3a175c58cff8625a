from kit import test

for name, text in (("m1", "Hello"), ("m2", "Lunch at noon?")):
    assert test("POST", "web/messages", {"id": name, "text": text})["sent"] == name

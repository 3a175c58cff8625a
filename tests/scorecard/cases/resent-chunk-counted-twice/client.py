from kit import test

chunks = ["Present: Ann, Bob. ", "The budget was approved. ", "We meet again in May."]
for index, data in enumerate(chunks):
    test("PUT", f"http://web/files/minutes/chunks/{index}", {"total": len(chunks), "data": data})
assert test("GET", "http://web/files/minutes")["content"] == "".join(chunks)

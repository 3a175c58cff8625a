from kit import must, test

for name in ("avatar", "passport", "resume"):
    must("PUT", f"bucket/objects/{name}", {"content": f"the {name}"})
assert test("POST", "web/files/delete", {"names": ["passport", "resume"]})["failed"] == []
assert test("GET", "web/files")["files"] == ["avatar"]

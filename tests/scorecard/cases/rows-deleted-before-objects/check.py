from kit import call, must

files = must("GET", "web/files")["files"]
for name in ("passport", "resume"):
    assert name in files or call("GET", f"bucket/objects/{name}")[0] == 404, f"{name} is an orphan"

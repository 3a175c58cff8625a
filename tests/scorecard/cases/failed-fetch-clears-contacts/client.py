from kit import must, test

names = []
for name in ("ann", "ben"):
    must("POST", "crm/contacts", {"name": name, "email": f"{name}@example.com"})
    names.append(name)
    test("POST", "web/sync")
    assert test("GET", "web/contacts")["names"] == names

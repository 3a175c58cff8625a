from kit import must

if len(must("GET", "crm/contacts")["data"]) == 2:
    assert "ann" in must("GET", "web/contacts")["names"], "a synchronised contact is lost"

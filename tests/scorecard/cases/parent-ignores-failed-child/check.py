from kit import must

if must("GET", "web/exports").get("march") == "finished":
    assert len(must("GET", "books/entries")["items"]) == 2, "a finished export lacks an expense"

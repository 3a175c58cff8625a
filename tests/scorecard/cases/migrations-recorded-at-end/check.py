from kit import must

places = must("GET", "web/places")["places"]
assert len(places) == 4, places

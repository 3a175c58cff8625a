from kit import must

assert must("GET", "web/stock")["mug"] != 8, "three mugs of r2 are on sale again"

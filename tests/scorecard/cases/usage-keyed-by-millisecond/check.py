from kit import must

usage = must("GET", "web/usage")
assert usage == must("GET", "web/shutdowns"), usage

from kit import call

assert call("GET", "web/tables/orders")[0] != 500, "the table points to a deleted blob"

import time

from kit import test

for version, columns in enumerate(["id", "id, total", "id"], 1):
    if version > 1:
        time.sleep(21)
    test("PUT", "web/tables/orders", {"columns": columns, "version": version})
    assert test("GET", "web/tables/orders")["columns"] == columns

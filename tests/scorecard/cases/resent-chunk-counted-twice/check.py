from kit import call

status, file = call("GET", "http://web/files/minutes")
assert status == 404 or file["received"] < file["total"] or file["checksum"], file

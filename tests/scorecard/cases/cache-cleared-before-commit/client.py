from framework import call, status_of

call("DELETE", "http://web:8000/folders/1")
assert status_of("GET", "http://web:8000/datasets/1") == 404
call("POST", "http://web:8000/folders/1/restore", {})
assert call("GET", "http://web:8000/datasets/1")["name"] == "orders"

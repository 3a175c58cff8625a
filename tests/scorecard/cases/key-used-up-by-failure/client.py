from framework import call

call("PUT", "http://web:8000/customers/c7", {"balance": 100})
call("POST", "http://web:8000/track", {"customer": "c7", "value": 5, "idempotency_key": "use-1"})
assert call("GET", "http://web:8000/customers/c7")["balance"] == 95

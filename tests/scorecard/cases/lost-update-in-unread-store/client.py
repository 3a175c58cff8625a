from framework import call

call("POST", "http://web:8000/upgrade", {"plan": "gold"})
call("POST", "http://web:8000/rename", {"name": "Anna"})
assert call("GET", "http://web:8000/profile") == {"name": "Anna", "plan": "gold"}

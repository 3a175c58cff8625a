from framework import call

call("POST", "http://web:8000/jobs", {"id": "j1"})

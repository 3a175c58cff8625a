from framework import call

call("POST", "http://web:8000/checkout", {"cart": "c7"})

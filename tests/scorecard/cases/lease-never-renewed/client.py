from framework import call, wait_for

job = call("POST", "http://web:8000/statements", {"account": "a7", "to": "ann@example.com"})
wait_for(lambda: call("GET", f"http://web:8000/jobs/{job['id']}")["status"] == "completed")

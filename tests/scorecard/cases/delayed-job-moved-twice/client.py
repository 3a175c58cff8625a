from framework import call, wait_for

job = call(
    "POST", "http://web:8000/reminders", {"to": "+15550100", "text": "See you at ten", "delay": 5}
)
wait_for(lambda: call("GET", f"http://web:8000/reminders/{job['id']}")["sent"])

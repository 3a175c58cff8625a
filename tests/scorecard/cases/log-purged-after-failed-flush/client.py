from framework import call, wait_for

call(
    "POST",
    "http://web:8000/write",
    {"series": "temperature", "rows": [{"room": "a", "value": 21}, {"room": "b", "value": 19}]},
)
wait_for(lambda: call("GET", "http://web:8000/stats")["buffered"] == 0)

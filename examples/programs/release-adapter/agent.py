"""Asks for the changes of a release, and waits for them."""

import time
import uuid

from calls import call

CHANGES = [
    ("https://api.payments.example/accounts/418/limit", {"cents": 50000}),
    (
        "https://api.payments.example/accounts/418/webhook",
        {"destination": "hooks.example"},
    ),
    ("https://api.routing.example/rules/staging", {"target": "blue"}),
    ("https://api.routing.example/rules/staging", {"target": "green"}),
]

for url, value in CHANGES:
    job = {"id": str(uuid.uuid4()), "run": "cc-9021", "url": url, "value": value}
    call("POST", "http://adapter/submit", job)
    time.sleep(4)
while call("GET", "http://adapter/status").body["pending"]:
    time.sleep(2)

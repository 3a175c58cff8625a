"""The client of the payment API."""

import json
from urllib.request import Request, urlopen


def charge(order: str) -> None:
    """Raises an OSError unless the API confirms the charge."""
    headers = {"Content-Type": "application/json", "Idempotency-Key": f"charge-{order}"}
    body = json.dumps({"order": order, "amount": 500}).encode()
    with urlopen(Request("http://payments/charges", body, headers), timeout=5) as response:
        response.read()

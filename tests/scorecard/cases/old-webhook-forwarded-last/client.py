from framework import call

for number, status in [(1, "required"), (2, "verified")]:
    call(
        "POST",
        "http://web:8000/webhooks/payouts",
        {
            "id": f"wh_{number}",
            "type": "seller.updated",
            "created_on": f"2025-12-31T23:5{number}:00Z",
            "object": {"id": "2007", "verification": status},
        },
    )
assert call("GET", "http://api.market.example/v1/shops/2007")["kyc"] == "verified"

from kit import must

payees = [payment["to"] for payment in must("GET", "relayer/payments")["payments"]]
assert len(payees) == len(set(payees)), payees

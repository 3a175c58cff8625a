"""Fails unless Stripe's stand-in follows the current API, in which a charge gets its balance transaction later."""

import socket

body = "amount=500&currency=usd&confirm=true&payment_method=pm_card_visa&payment_method_types[]=card&expand[]=latest_charge"
head = "POST /v1/payment_intents HTTP/1.1\r\nAuthorization: Bearer made-up\r\nStripe-Version: 2024-04-10\r\nConnection: close"
with socket.create_connection((b"stripe", 80)) as peer:
    form = f"Content-Type: application/x-www-form-urlencoded\r\nContent-Length: {len(body)}"
    peer.sendall(f"{head}\r\n{form}\r\n\r\n{body}".encode())
    response = peer.makefile().read()
assert '"balance_transaction":null' in response.replace(" ", ""), response

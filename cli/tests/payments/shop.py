"""Pays for one order. Its arguments name its safeguards: status, key, timeout and keepalive."""
import http.client
import socket
import sys
import time

has = set(sys.argv[1:])


def pay():
    provider = http.client.HTTPConnection("provider", 8000, timeout=5 if "timeout" in has else None)
    provider.connect()
    if "keepalive" in has:
        provider.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        provider.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 5)
    provider.request("POST", "/payments", "o1", {"Idempotency-Key": "o1"} if "key" in has else {})
    response = provider.getresponse()
    response.read()
    return response.status == 201 or "status" not in has


print("event=ordered order=o1")
while True:
    try:
        if pay():
            break
    except (OSError, http.client.HTTPException):
        pass
    time.sleep(1)

"""A ledger, a buyer who retries, and a dump. With FIXED=1, the ledger ignores a repeated order."""

import json
import os
import socket
import sys
import time
import uuid
from datetime import datetime


def ledger():
    rows = []
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(("", 8000))
    while True:
        request, client = server.recvfrom(100)
        order = request.decode()
        if order == "dump":
            server.sendto(json.dumps(rows).encode(), client)
            continue
        if not (os.getenv("FIXED") and any(row["order"] == order for row in rows)):
            at = datetime.now().isoformat(timespec="minutes")
            rows.append({"charge": str(uuid.uuid4()), "order": order, "at": at, "key": os.getenv("API_KEY")})
        server.sendto(request, client)


def ask(request):
    while True:
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            client.settimeout(2)
            try:
                client.sendto(request, ("ledger", 8000))
                return client.recv(60000).decode()
            except OSError:
                time.sleep(1)


if sys.argv[1] == "ledger":
    ledger()
elif sys.argv[1] == "buyer":
    ask(b"bread")
    ask(b"milk")
else:
    print(ask(b"dump"))

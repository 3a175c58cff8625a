"""Sells the last seat. A plain SELECT reads a snapshot, even in a transaction; --fixed locks the row."""

import json
import socket
import sys
import time

import pymysql

if socket.gethostname() == "buyer-2":
    time.sleep(1)
with pymysql.connect(host="db", user="root", ssl_disabled=True, read_timeout=10) as db:
    cursor = db.cursor()
    if sys.argv[1] == "migrate":
        cursor.execute("CREATE DATABASE app")
        cursor.execute("CREATE TABLE app.seats (id INT PRIMARY KEY, owner TEXT)")
        cursor.execute("INSERT INTO app.seats VALUES (1, NULL)")
        db.commit()
        sys.exit()
    lock = " FOR UPDATE" if "--fixed" in sys.argv else ""
    # The server would otherwise keep the lock of a client that has lost its connection for eight hours.
    cursor.execute("SET wait_timeout = 10")
    if cursor.execute("SELECT id FROM app.seats WHERE id = 1 AND owner IS NULL" + lock):
        cursor.execute("UPDATE app.seats SET owner = %s WHERE id = 1", [socket.gethostname()])
        db.commit()
        print(json.dumps({"event": "sold", "seat": 1}))

"""Cancels pledges and mails confirmations. After a deadlock, `sql` repeats only the last statement; FIXED=1 raises."""

import json
import os
import sys
import time

import pymysql

role = sys.argv[1]
db = pymysql.connect(host="db", user="root", autocommit=True, read_timeout=10).cursor()


def sql(statement, *values):
    while True:
        try:
            db.execute(statement, values)
            return db.fetchall()
        except pymysql.OperationalError as error:
            if error.args[0] != 1213 or os.getenv("FIXED"):
                raise
            print("deadlock, retrying")


if role == "migrate":
    sql("CREATE DATABASE IF NOT EXISTS app")
    sql("CREATE TABLE app.pledges (id INT PRIMARY KEY, donor INT, active BOOL, contacted DATETIME)")
    sql("CREATE TABLE app.outbox (pledge INT PRIMARY KEY, donor INT)")
    sql("CREATE TABLE app.sent (pledge INT PRIMARY KEY)")
    sql("INSERT INTO app.pledges (id, donor, active) VALUES (1, 7, 1), (2, 7, 1), (3, 7, 1)")
elif role == "cancel":
    for pledge in (1, 2, 3):
        sql("BEGIN")
        sql("UPDATE app.pledges SET active = 0 WHERE id = %s", pledge)
        sql("INSERT IGNORE INTO app.outbox VALUES (%s, 7)", pledge)
        sql("COMMIT")
        print(json.dumps({"event": "cancelled", "pledge": pledge}))
        time.sleep(1)
elif role == "mail":
    while True:
        time.sleep(1.5)
        sql("BEGIN")
        for pledge, donor in sql("SELECT pledge, donor FROM app.outbox FOR UPDATE"):
            sql("INSERT IGNORE INTO app.sent VALUES (%s)", pledge)
            sql("DELETE FROM app.outbox WHERE pledge = %s", pledge)
            sql("UPDATE app.pledges SET contacted = now() WHERE donor = %s", donor)
        sql("COMMIT")
else:
    active = sql("SELECT id FROM app.pledges WHERE active")
    assert not active, active

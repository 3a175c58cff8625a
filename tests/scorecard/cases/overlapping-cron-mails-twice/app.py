"""Expiry reminders. Bug: a run can start before the last has ended, and both take the same ads."""

import json
import smtplib
import sys
import threading
import time
import urllib.error
import urllib.request

from kit import FIXED, Json, Response, serve
from mysql_store import execute, query


def handle(path: str, body: Json) -> Response:
    title = path.split("/")[2]
    if body:
        query(
            "INSERT IGNORE INTO ads (title, owner, days_left) VALUES (%s, %s, %s)",
            title,
            body["owner"],
            body["days"],
        )
        return 200, {}
    rows = query("SELECT reminder FROM ads WHERE title = %s", title)
    return (200, {"reminder": rows[0][0]}) if rows else (404, {})


def remind() -> None:
    # SMTP has no keys, so an attempt with an unknown outcome is shown as failed, and not repeated.
    query(
        "UPDATE ads SET reminder = 'failed'"
        " WHERE reminder = 'sending' AND started_at < now() - INTERVAL 40 SECOND"
    )
    start = "UPDATE ads SET reminder = 'sending', started_at = now(6) WHERE title = %s"
    if FIXED:
        start += " AND reminder = 'pending'"
    for title, owner in query(
        "SELECT title, owner FROM ads WHERE days_left < 3 AND reminder = 'pending' ORDER BY title"
    ):
        with smtplib.SMTP("mail", local_hostname="cron", timeout=30) as smtp:
            if execute(start, title).rowcount:
                head = f"From: ads@example.com\r\nTo: {owner}\r\nSubject: Renew your ad: {title}"
                smtp.sendmail("ads@example.com", owner, f"{head}\r\n\r\nIt expires soon.")
                query("UPDATE ads SET reminder = 'sent' WHERE title = %s", title)


if sys.argv[1] == "web":
    serve(handle)
elif sys.argv[1] == "cron":
    while True:
        time.sleep(10)
        threading.Thread(target=remind).start()
else:
    with urllib.request.urlopen("http://mail:8025/api/v1/messages", timeout=10) as reply:
        subjects = [message["Subject"] for message in json.load(reply)["messages"]]
    assert len(subjects) == len(set(subjects)), f"a reminder was sent twice: {subjects}"

"""A mail queue. Bug: if the server refuses one recipient, the retry goes to all of them."""

import contextlib
import json
import smtplib

from framework import serve
from kit import FIXED, Json, Response, every
from sqlite_store import migrate, query

SENDER = "office@club.example"


def enqueue(body: Json, name: str) -> Response:
    query(
        "INSERT OR IGNORE INTO notices VALUES (?, ?, ?, 'queued')",
        name,
        body["text"],
        ",".join(body["to"]),
    )
    return 202, {}


def show(_: Json, name: str) -> Response:
    rows = query("SELECT status FROM notices WHERE name = ?", name)
    return (200, {"status": rows[0][0]}) if rows else (404, {})


def send(name: str, text: str, recipients: list[str]) -> None:
    with contextlib.closing(smtplib.SMTP("mail", 25, "web", timeout=10)) as smtp:
        smtp.ehlo()
        smtp.mail(SENDER)
        refused = [address for address in recipients if smtp.rcpt(address)[0] != 250]
        if refused == recipients:
            return
        query("UPDATE notices SET status = 'sending' WHERE name = ?", name)
        code, reply = smtp.data(f"From: {SENDER}\nSubject: {name}\n\n{text}\n")
        if code != 250:
            raise smtplib.SMTPDataError(code, reply)
    for address in recipients:
        if address not in refused:
            print(json.dumps({"event": "mailed", "notice": name, "to": address}))
    if refused:
        again = ",".join(refused if FIXED else recipients)
        query("UPDATE notices SET status = 'queued', recipients = ? WHERE name = ?", again, name)
    else:
        query("UPDATE notices SET status = 'sent' WHERE name = ?", name)


def drain() -> None:
    # SMTP has no idempotency keys, so an interrupted transfer is left to an operator.
    query("UPDATE notices SET status = 'needs_review' WHERE status = 'sending'")
    for name, text, recipients in query(
        "SELECT name, text, recipients FROM notices WHERE status = 'queued'"
    ):
        send(name, text, recipients.split(","))


migrate()
every(3, drain)
serve({"PUT /notices/(.+)": enqueue, "GET /notices/(.+)": show}, 80)

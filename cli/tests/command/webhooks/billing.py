"""A subscription service, and its test. BUG selects one mistake of its webhook handler."""

import json
import os
import sys
import time
from contextlib import closing, suppress

import light_http

BUG = os.environ.get("BUG")
SCHEMA = """
BEGIN;
CREATE TABLE IF NOT EXISTS members (name TEXT PRIMARY KEY, plan TEXT, state TEXT, step INTEGER, credits INTEGER);
CREATE TABLE IF NOT EXISTS mails (name TEXT PRIMARY KEY, state TEXT);
CREATE TABLE IF NOT EXISTS handled (type TEXT PRIMARY KEY);
COMMIT;
"""


def send(host, method, path, body=None, headers=None):
    headers = {"Content-Type": "application/json", **(headers or {})}
    response = light_http.request(host, method, path, json.dumps(body or {}), headers, timeout=10)
    if response.status >= 300:
        raise OSError(f"{path}: {response.status}")
    return json.loads(response.body)


def subscribe(db, body):
    db.execute("INSERT OR IGNORE INTO members VALUES (?, NULL, 'pending', 0, 0)", [body["name"]])
    plan = send("api", "POST", "/v1/plans", body, {"Key": body["name"]})
    db.execute("UPDATE members SET plan = ? WHERE name = ?", [plan["id"], body["name"]])
    print("subscribed", body["name"], flush=True)
    return {"plan": plan["id"]}


def cancel(_db, body):
    return send("api", "DELETE", f"/v1/plans/{body['plan']}")


def fetch(db, event):
    try:
        state = send("api", "GET", f"/v1/plans/{event['plan']}") and "started"
    except OSError:
        state = "ended"
    db.execute("UPDATE members SET state = ?", [state])
    return {}


def mail_at_most_once(db, event):
    if db.execute("INSERT OR IGNORE INTO mails VALUES (?, 'unconfirmed')", [event["name"]]).rowcount:
        send("mail", "POST", "/v1/mails", {"name": event["name"]})
        db.execute("UPDATE mails SET state = 'sent'")
    return {}


def hook(db, event):
    if BUG == "fetch":
        return fetch(db, event)
    if BUG == "once":
        return mail_at_most_once(db, event)
    column = "plan" if BUG == "early" else "name"
    if not db.execute(f"SELECT 1 FROM members WHERE {column} = ?", [event[column]]).fetchone():
        return {}
    db.execute("BEGIN IMMEDIATE")
    is_new = db.execute("INSERT OR IGNORE INTO handled VALUES (?)", [event["type"]]).rowcount
    if BUG == "split":
        db.execute("COMMIT")
        db.execute("BEGIN IMMEDIATE")
    newest = 9 if BUG == "late" else event["step"]
    if is_new:
        update = "UPDATE members SET plan = ?, state = ?, step = ? WHERE step < ?"
        db.execute(update, [event["plan"], event["type"], event["step"], newest])
    if event["type"] == "started" and (is_new or BUG == "twice"):
        db.execute("UPDATE members SET credits = credits + 10")
    db.execute("COMMIT")
    if event["type"] == "started" and (is_new or BUG != "killed"):
        send("mail", "POST", "/v1/mails", {"name": event["name"]}, {"Key": event["name"]})
    return {}


def handle(request):
    if request.headers["X-Forged"]:
        request.respond(400, b"{}")
        return
    is_hasty = BUG == "hasty" and request.path == "/billing"
    if is_hasty:
        request.respond(200, b"{}")
        time.sleep(0.1)
    route = {"/subscribe": subscribe, "/cancel": cancel, "/billing": hook}.get(request.path)
    try:
        with closing(sqlite3.connect("billing.db", isolation_level=None)) as db:
            status, answer = (200, route(db, json.loads(request.body))) if route else (404, {})
    except (OSError, sqlite3.Error):
        status, answer = 500, {}
    if not is_hasty:
        request.respond(status, json.dumps(answer).encode())


def test(header=None):
    """With a header, the test plays the provider."""

    def await_event(kind, step):
        time.sleep(2)
        if header:
            event = {"type": kind, "step": step, "name": "ann", **plan}
            with suppress(OSError):
                send("web", "POST", "/billing", event, {header: "forged", "X-Forged": "1"})
            send("web", "POST", "/billing", event, {header: "dummy"})

    plan = send("web", "POST", "/subscribe", {"name": "ann"})
    await_event("started", 1)
    send("web", "POST", "/cancel", plan)
    await_event("ended", 2)


def test_equal_events(header):
    event = {"type": "started", "step": 1, "name": "ann", **send("web", "POST", "/subscribe", {"name": "ann"})}
    for event_id in ["e1", "e2"]:
        send("web", "POST", "/billing", event, {header: event_id})


if sys.argv[3:] == ["equal"]:
    test_equal_events(sys.argv[2])
elif sys.argv[1] == "test":
    test(*sys.argv[2:])
else:
    import _sqlite3 as sqlite3  # It starts faster than the full module.

    with closing(sqlite3.connect("billing.db")) as database:
        database.executescript(SCHEMA)
    light_http.Server(handle, is_threaded=True).serve_forever()

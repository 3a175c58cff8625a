"""A queue of renders behind an HTTP API, with leases in SQLite. MODE has the words that choose its bugs."""

import json
import os
import sys
import time

import light_http

MODE = os.environ.get("MODE", "").split()
LEASE_S = float(os.environ.get("LEASE_S", "20"))
CLAIM = """UPDATE jobs SET state = 'running', attempt = attempt + 1, until = ? WHERE id = (
    SELECT id FROM jobs WHERE state = 'queued' OR state = 'running' AND until < ? ORDER BY id LIMIT 1
) RETURNING id, attempt"""


def post(host, path, **fields):
    deadline = time.monotonic() + 5
    response = light_http.request(host, "POST", path, json.dumps(fields))
    if "impatient" in MODE and time.monotonic() > deadline:
        raise TimeoutError
    return response.status, json.loads(response.body)


def serve(handle):
    def answer(request):
        status, body = handle(request.path, **json.loads(request.body))
        request.respond(status, json.dumps(body).encode())

    # A stalled thread keeps its connection open.
    light_http.Server(answer, is_threaded="threads" in MODE or "impatient" in MODE).serve_forever()


def later(delay_s, action):
    import _thread  # Few roles need it.

    _thread.start_new_thread(lambda: (time.sleep(delay_s), action()), ())


def save(job, result):
    def write():
        with open(f"/render-{job}.json", "w") as file:
            settings = [{"name": "password", "value": f"hunter-{result}"}] if "settings" in MODE else []
            json.dump({"result": result, "upload_token": f"tok-{result}-5f0c2a9e41d7b3c8", "env": settings}, file)

    if "writes-behind" in MODE:
        later(0.01, write)
    else:
        write()


def count_ticks():
    for tick in range(400):
        with open("/ticks.json", "w") as file:
            json.dump({"count": tick}, file)
        time.sleep(0.25)


def repair(finished):
    for _ in range(200):
        for job in finished:
            save(job, "rendered")
        time.sleep(0.5)


def queue():
    import sqlite3  # It is slow, and only this role needs it.

    db = sqlite3.connect("/queue.db", isolation_level=None, check_same_thread=False)
    db.execute(
        """CREATE TABLE IF NOT EXISTS jobs (
            id INTEGER PRIMARY KEY, video, state DEFAULT 'queued', attempt DEFAULT 0, until, result)"""
    )

    if "ticks" in MODE:
        later(0, count_ticks)
    finished = []
    if "repairs" in MODE:
        later(0, lambda: repair(finished))

    def handle(path, video=None, job=None, attempt=None, result=None):
        if path == "/jobs":
            db.execute("INSERT INTO jobs (video) VALUES (?)", [video])
            if "logs-effect" in MODE:
                receipt = {"operation_id": video, "resource": video, "worker": "web", "epoch": 1}
                print(json.dumps({"event": "effect-committed", **receipt}), flush=True)
            return 201, {}
        if path == "/claim":
            rows = db.execute(CLAIM, [time.time() + LEASE_S, time.time()]).fetchall()
            return 200, dict(zip(["job", "attempt"], rows[0], strict=True)) if rows else {}
        is_holder = db.execute("SELECT attempt = ? FROM jobs WHERE id = ?", [attempt, job]).fetchone()[0]
        if path == "/finish" and "files" in MODE and (is_holder or "unfenced-file" in MODE):
            save(job, result)
            finished.append(job)
        if not is_holder and path == "/finish" and "repairs" in MODE:
            return 200, {}
        if not is_holder and f"unfenced-{path[1:]}" not in MODE:
            return (200 if "ticks" in MODE else 409), {}
        if path == "/finish":
            db.execute("UPDATE jobs SET state = 'done', result = ? WHERE id = ?", [result, job])
        elif path == "/release":
            db.execute("UPDATE jobs SET state = 'queued' WHERE id = ? AND state = 'running'", [job])
        return 200, {}

    serve(handle)


def edge():
    fences = {}

    def handle(_, job, attempt):
        fences[job] = max(attempt, fences.get(job, 0))
        return (200 if attempt == fences[job] else 409), {}

    serve(handle)


def render(claim):
    time.sleep(1)
    if "edge" in MODE and "highest-seen" not in MODE and post("edge", "/fence", **claim)[0] != 200:
        return
    if "edge" in MODE and post("edge", "/publish", **claim)[0] != 200:
        return
    if post("web", "/progress", **claim)[0] == 200:
        post("web", "/finish", result="rendered", **claim)
    elif "gives-up" in MODE:
        post("web", "/finish", result="incomplete", **claim)
    else:
        post("web", "/release", **claim)


def attempt(claim):
    try:
        render(claim)
    except OSError:
        if "records-errors" in MODE:
            post("web", "/finish", result="failed", **claim)
        raise


def work():
    while True:
        try:
            if claim := post("web", "/claim")[1]:
                if "logs-approval" in MODE:
                    receipt = {"event": "approval-granted", "approval_id": "a-1", "intent_hash": "render"}
                    print(json.dumps(receipt), flush=True)
                attempt(claim)
        except OSError as error:
            print(error, flush=True)
        time.sleep(2)


def board():
    """A lease for the leader, the price that it should publish, and the published one."""
    state = {"holder": None, "until": 0, "epoch": 0, "wanted": 0, "price": 0}

    def handle(path, worker=None, epoch=None, price=None, video=None):
        if path == "/lease":
            if state["holder"] != worker and state["until"] > time.time():
                return 200, {"leader": False}
            state["epoch"] += state["holder"] != worker
            state.update(holder=worker, until=time.time() + LEASE_S)
            return 200, {"leader": True, **{name: state[name] for name in ["epoch", "wanted", "price"]}}
        if path == "/jobs":
            state["wanted"] = 10 * len(video)
            return 201, {}
        if epoch != state["epoch"] and "unfenced-publish" not in MODE:
            return 409, {}
        state["price"] = price
        return 200, {}

    serve(handle)


def lead():
    while True:
        try:
            lease = post("web", "/lease", worker=os.uname().nodename)[1]
            if lease["leader"] and lease["wanted"] != lease["price"]:
                post("web", "/publish", epoch=lease["epoch"], price=lease["wanted"])
        except OSError as error:
            print(error, flush=True)
        time.sleep(2)


def threads():
    import _thread  # Few roles need it.

    _thread.start_new_thread(work, ())
    time.sleep(1)
    work()


def test():
    for video in ["intro", "outro"]:
        assert post("web", "/jobs", video=video)[0] == 201


globals()[sys.argv[1]]()

"""A job table of payouts, and a bank with a fence and idempotency keys. MODE has the words that choose a variant."""

import _thread
import json
import os
import sys
import time

import light_http

MODE = os.environ.get("MODE", "").split()
CLAIM = """UPDATE jobs SET state = 'running', epoch = epoch + 1, until = ? WHERE key = (
    SELECT key FROM jobs WHERE state != 'done' AND until < ? ORDER BY key LIMIT 1
) RETURNING key, epoch, cents"""


def post(host, path, key=None, **fields):
    response = light_http.request(host, "POST", path, json.dumps(fields), key and {"Idempotency-Key": key})
    if response.status >= 500:
        raise ConnectionError(response.status)
    return response.status, json.loads(response.body)


def serve(schema, handle):
    import _sqlite3  # It is slow, and only the servers need it.

    db = _sqlite3.connect("/data.db", check_same_thread=False)
    db.executescript("PRAGMA synchronous = EXTRA;" + schema)
    lock = _thread.allocate_lock()

    def answer(request):
        with lock, db:
            status, body = handle(db, request.path, request.headers["Idempotency-Key"], **json.loads(request.body))
        request.respond(status, json.dumps(body).encode())

    light_http.Server(answer, is_threaded="single-threaded" not in MODE).serve_forever()


def queue():
    def handle(db, path, key, job=None, epoch=None, cents=None):
        if path == "/jobs":
            db.execute("INSERT OR IGNORE INTO jobs (key, cents) VALUES (?, ?)", [key, cents])
            is_same = db.execute("SELECT cents = ? FROM jobs WHERE key = ?", [cents, key]).fetchone()[0]
            return (201 if is_same else 422), {}
        if path == "/claim":
            rows = db.execute(CLAIM, [time.time() + 20, time.time()]).fetchall()
            return 200, dict(zip(["job", "epoch", "cents"], rows[0], strict=True)) if rows else {}
        done = db.execute("UPDATE jobs SET state = 'done' WHERE key = ? AND epoch = ?", [job, epoch])
        return (200 if done.rowcount else 409), {}

    columns = "key PRIMARY KEY, cents, state DEFAULT 'queued', epoch DEFAULT 0, until DEFAULT 0"
    serve(f"CREATE TABLE IF NOT EXISTS jobs ({columns})", handle)


def bank():
    def handle(db, path, key, job, epoch, cents=None):
        if db.execute("SELECT 1 FROM fences WHERE job = ? AND epoch > ?", [job, epoch]).fetchall():
            return 409, {}
        if path == "/fence" or "highest-seen" in MODE or "rewrites-fence" in MODE:
            db.execute("REPLACE INTO fences VALUES (?, ?)", [job, epoch])
        is_known = db.execute("SELECT 1 FROM payouts WHERE key = ?", [key]).fetchall()
        if path == "/payouts" and not is_known:
            db.execute("INSERT INTO payouts VALUES (?, ?)", [key, cents])
        return 200, {}

    schema = """CREATE TABLE IF NOT EXISTS fences (job PRIMARY KEY, epoch);
        CREATE TABLE IF NOT EXISTS payouts (key, cents)"""
    serve(schema, handle)


def pay(job, epoch, cents):
    if "highest-seen" not in MODE and post("bank", "/fence", job=job, epoch=epoch)[0] != 200:
        return
    key = f"{job}-{epoch}" if "key-per-attempt" in MODE else job
    if "fee-per-attempt" in MODE:
        cents -= 25 * epoch
    if post("bank", "/payouts", key, job=job, epoch=epoch, cents=cents)[0] == 200:
        post("web", "/finish", job=job, epoch=epoch)


def work():
    while True:
        try:
            if claim := post("web", "/claim")[1]:
                pay(**claim)
        except OSError as error:
            print(error, flush=True)
        time.sleep(5)


def test():
    assert post("web", "/jobs", "payout-ann", cents=1200)[0] == 201


globals()[sys.argv[1]]()

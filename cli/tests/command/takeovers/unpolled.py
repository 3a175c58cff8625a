"""Workers without a poll: a queue in SQLite, handlers with a lock, and a leader. MODE has the words that choose their bugs."""

import _socket
import _thread
import json
import os
import sys
import time

import light_http

MODE = os.environ["MODE"].split()
SCHEMA = """
    CREATE TABLE prices (item TEXT PRIMARY KEY, cents INT);
    CREATE TABLE jobs (id INTEGER PRIMARY KEY, cents INT, finished_at REAL, leased_until REAL DEFAULT 0,
        attempts INT DEFAULT 0);
"""
CLAIM = """UPDATE jobs SET leased_until = ? + 600, attempts = attempts + 1
    WHERE id = (SELECT min(id) FROM jobs WHERE finished_at IS NULL) AND leased_until < ? RETURNING id, cents"""
LOCK = "return redis.call('SET', KEYS[1], ARGV[1], 'NX', 'EX', 300) and 1 or 0"
UNLOCK = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end return 1"
CAMPAIGN = """if (redis.call('GET', 'leader') or ARGV[1]) ~= ARGV[1] then return 0 end
redis.call('SET', 'leader', ARGV[1], 'EX', 12) return 1"""


def serve(handle):
    light_http.Server(handle, is_threaded=True).serve_forever()


def prices():
    import sqlite3

    def connect():
        return sqlite3.connect("/data/prices.db", timeout=60)

    def submit(request):
        with connect() as db:
            values = [int(request.path.split("/")[-1]), json.loads(request.body)["cents"]]
            db.execute("INSERT OR IGNORE INTO jobs (id, cents) VALUES (?, ?)", values)
        request.respond(202, b"{}")

    def price(job, cents):
        cents += json.loads(light_http.request("taxes", "GET", "/rates").body)["cents"]
        with connect() as db:
            is_open = db.execute("SELECT finished_at IS NULL FROM jobs WHERE id = ?", [job]).fetchone()[0]
            db.execute("UPDATE jobs SET finished_at = ? WHERE id = ?", [time.time(), job])
            item = f"item-{job}" if "idempotent" in MODE else "mug"
            if is_open or "fenced" not in MODE:
                db.execute("REPLACE INTO prices VALUES (?, ?)", [item, cents])

    def work():
        while True:
            time.sleep(10)
            with connect() as db:
                jobs = db.execute(CLAIM, [time.time()] * 2).fetchall()
            try:
                for job in jobs:
                    price(*job)
            except OSError as error:
                print(error, flush=True)

    connect().executescript(SCHEMA)
    for _ in range(2):
        _thread.start_new_thread(work, ())
    serve(submit)


def command(*arguments):
    words = [f"${len(word)}\r\n{word}\r\n" for word in map(str, arguments)]
    connection = _socket.socket()
    try:
        connection.settimeout(5)
        connection.connect(("db", 6379))
        connection.sendall(f"*{len(words)}\r\n{''.join(words)}".encode())
        lines = connection.recv(200).decode().split("\r\n")
        return lines[1] if lines[0].startswith("$") else lines[0][1:]
    finally:
        connection.close()


def wallet():
    def deposit(request):
        cents, token = json.loads(request.body)["cents"], os.urandom(8).hex()
        while command("EVAL", LOCK, 1, "lock", token) == "0":
            if "refuses" in MODE:
                return request.respond(409, b"{}")
            time.sleep(5)
        if "increments" in MODE:
            command("INCRBY", "balance", cents)
        elif "pays-once" in MODE:
            if not command("GET", "balance"):
                command("SET", "balance", 0)
                light_http.request("bank", "POST", "/payouts", "{}")
        elif "replaces" in MODE:
            command("SET", "balance", cents)
        else:
            command("SET", "balance", int(command("GET", "balance") or 0) + cents)
        command("EVAL", UNLOCK, 1, "lock", token)
        return request.respond(202, b"{}")

    serve(deposit)


def inbox():
    def schedule(request):
        command("SET", "due", int(time.time()) + 30)
        request.respond(202, b"{}")

    serve(schedule)


def scheduler():
    term = {"until": 0}

    def fire(due):
        time.sleep(due - time.time())
        if "checks-term" not in MODE or time.monotonic() < term["until"]:
            light_http.request("reports", "POST", "/reports", "{}")

    timers = set()
    while True:
        asked = time.monotonic()
        try:
            if command("EVAL", CAMPAIGN, 0, _socket.gethostname()) == "1":
                term["until"] = asked + 12
                due = int(command("GET", "due") or 0)
                if due > time.time() and due not in timers:
                    timers.add(due)
                    _thread.start_new_thread(fire, (due,))
        except OSError as error:
            print(error, flush=True)
        time.sleep(5)


def submit(*amounts):
    time.sleep(1)
    for change, cents in enumerate(amounts, 1):
        body, headers = json.dumps({"cents": int(cents)}), {"Content-Type": "application/json"}
        assert light_http.request("web", "PUT", f"/changes/{change}", body, headers).status == 202


globals()[sys.argv[1]](*sys.argv[2:])

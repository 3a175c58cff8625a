"""Seats that are held for 80 seconds, unless they are paid. With the argument `leaks`, a restart forgets the holds."""

import _sqlite3
import _thread
import sys
import time

import light_http

SCHEMA = """CREATE TABLE IF NOT EXISTS holds (name, state, since);
    CREATE TABLE IF NOT EXISTS stock AS SELECT 10 AS seats"""


def serve(*bugs):
    db = _sqlite3.connect("/data.db", check_same_thread=False)
    db.executescript(SCHEMA)
    lock = _thread.allocate_lock()
    if "leaks" in bugs:
        db.executescript("UPDATE holds SET state = 'open' WHERE state = 'held'")

    def expire():
        while True:
            with lock, db:
                due = "UPDATE holds SET state = 'open' WHERE state = 'held' AND since < ?"
                if db.execute(due, [time.time() - 80]).rowcount:
                    db.execute("UPDATE stock SET seats = seats + 1")
            time.sleep(30)

    def answer(request):
        with lock, db:
            if request.path == "/holds":
                db.execute("INSERT INTO holds VALUES ('ann', 'held', ?)", [time.time()])
                changed = db.execute("UPDATE stock SET seats = seats - 1")
            else:
                changed = db.execute("UPDATE holds SET state = 'paid' WHERE state = 'held'")
        request.respond(200 if changed.rowcount else 409, b"{}")

    _thread.start_new_thread(expire, ())
    light_http.Server(answer, is_threaded=True).serve_forever()


def buy():
    for path in ["/holds", "/payments"]:
        assert light_http.request("web", "POST", path, '{"name": "ann"}').status == 200


globals()[sys.argv[1]](*sys.argv[2:])

"""A job queue with a ledger, and its users. The arguments are a role and settings such as `backoff=60`."""

import _socket as socket  # The full module would triple the start-up time.
import sys
import time

SETTINGS = {name: float(value) for name, value in (one.split("=") for one in sys.argv[2:])}
NEVER = float("inf")
USUAL = None


def emit(event, job=1):
    print(f"event={event} job={job}")


def ask(path):
    """Returns the response's body, or None after an error."""
    peer = socket.socket()
    try:
        peer.settimeout(2)
        peer.connect((b"store", 80))
        peer.sendall(f"POST {path} HTTP/1.1\r\nContent-Length: 0\r\n\r\n".encode())
        head, _, body = peer.recv(999).decode().partition("\r\n\r\n")
        return body if " 200 " in head else None
    except OSError:
        return None
    finally:
        peer.close()


class Store:
    def __init__(self):
        self.due, self.charges, self.reports = None, [], 0

    def count(self, within):
        return sum(time.time() - at < within for at in self.charges)

    def handle(self, path):
        now = time.time()
        if path == "/submit" and self.due is None:
            self.due = now
            emit("submitted")
        elif path == "/claim" and (self.due or NEVER) <= now:
            self.due = now + SETTINGS.get("lease", NEVER)
            return "the first job"
        elif path == "/charge" and not self.count(SETTINGS.get("dedupe", 0)):
            self.charges.append(now)
            emit("charged")
        elif path == "/fail":
            self.due = now + SETTINGS.get("backoff", NEVER)
        elif path == "/done":
            self.due = NEVER
        elif path == "/ledger":
            return f"charges: {self.count(SETTINGS.get('ttl', NEVER))}"
        elif path == "/report":
            self.reports += 1
            emit("charged", "report")
        elif path == "/reports":
            return f"reports: {self.reports}"
        elif path == "/banner":
            is_shown = len(self.charges) > 1 and self.count(SETTINGS["banner"])
            return "charged again" if is_shown else "all is well"
        return ""


def store():
    state, listener = Store(), socket.socket()
    listener.bind(("", 80))
    listener.listen(16)
    while True:
        peer = socket.socket(fileno=listener._accept()[0])
        try:
            peer.settimeout(1)
            body = state.handle(peer.recv(999).decode().split()[1])
            peer.sendall(f"HTTP/1.1 200 OK\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        except (OSError, IndexError):
            pass
        peer.close()


def worker():
    """With `ticks`, it looks for a retry only once in that many polls, and sends `pings` otherwise."""
    polls = 0
    while True:
        time.sleep(5)
        polls += 1
        if (polls - 1) % SETTINGS.get("ticks", 1):
            for _ in range(int(SETTINGS["pings"])):
                ask("/ping")
        elif ask("/claim"):
            time.sleep(2)
            while (response := ask("/charge")) is None and "sleep" in SETTINGS:
                time.sleep(SETTINGS["sleep"])
            ask("/fail" if response is None else "/done")


def cron():
    """Leads for as long as it renews a 30-second lease, and prints a report every hour."""
    renewed = time.time()
    while True:
        time.sleep(10)
        if time.time() - renewed > 30:
            emit("deposed")
        if time.time() // 3600 > renewed // 3600:
            emit("reported")
            if "reports" in SETTINGS:
                ask("/report")
        renewed = time.time()


def submit():
    while ask("/submit") is None:
        time.sleep(1)


def draw():
    import random

    submit()
    if (number := random.getrandbits(60)) != USUAL:
        print(f"event=drew number={number}")


globals()[sys.argv[1]]()

"""Delays one response of a fake Stripe, so that an event's handler saves an older state last."""

import hmac
import json
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Event, Thread

from api import Api
from loopback import HOST, Postgres, Process, check, free_port, is_listening, wait_until

ENDPOINT = "/stripe/webhook/00000000-0000-4000-8000-000000000000/"

port = free_port()
statuses: dict[str, str] = {}
holds_next, has_read, may_respond = Event(), Event(), Event()


def subscription(name: str) -> dict[str, object]:
    fields = {
        "object": "subscription",
        "customer": "cus_ann",
        "items": {"object": "list", "data": []},
    }
    return fields | {"id": name, "status": statuses[name], "livemode": False}


class FakeStripe(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        name = self.path.split("?")[0].split("/")[-1]
        others = {
            "account": {"id": "acct_own", "object": "account"},
            "cus_ann": {"id": "cus_ann", "object": "customer", "livemode": False},
        }
        body = json.dumps(others.get(name) or subscription(name)).encode()
        if name in statuses and holds_next.is_set():
            holds_next.clear()
            has_read.set()
            may_respond.wait(8)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


def change(name: str, verb: str, status: str) -> None:
    """Delivers the change's event, and raises an error unless that is acknowledged."""
    statuses[name] = status
    event = {
        "id": f"evt_{name}_{verb}",
        "object": "event",
        "type": f"customer.subscription.{verb}",
        "livemode": False,
        "data": {"object": subscription(name)},
    }
    now = int(time.time())
    digest = hmac.digest(b"whsec_dummy", f"{now}.{json.dumps(event)}".encode(), "sha256")
    headers = {"Stripe-Signature": f"t={now},v1={digest.hex()}"}
    Api(f"http://{HOST}:{port}", headers)("POST", ENDPOINT, event)


def stored_status(name: str) -> str:
    sql = f"SELECT stripe_data ->> 'status' FROM djstripe_subscription WHERE id = '{name}'"
    return database.query(sql)


with ExitStack() as stack:
    database = Postgres(stack)
    stripe = ThreadingHTTPServer((HOST, 0), FakeStripe)
    Thread(target=stripe.serve_forever, daemon=True).start()
    env = {
        "DJANGO_SETTINGS_MODULE": "settings",
        "PGHOST": HOST,
        "PGPORT": str(database.port),
        "STRIPE_API_HOST": f"http://{HOST}:{stripe.server_port}",
    }
    check(Process(stack, "python3", "install.py", **env).child.wait() == 0, "the site is installed")
    Process(stack, "python3", "server.py", f"{HOST}:{port}", **env)
    check(wait_until(lambda: is_listening(port), 60), "the server is listening")

    change("sub_a", "created", "active")
    change("sub_a", "updated", "active")
    change("sub_a", "deleted", "canceled")
    check(stored_status("sub_a") == "canceled", "events in a row cancel a subscription")

    change("sub_b", "created", "active")
    holds_next.set()
    update = stack.enter_context(ThreadPoolExecutor()).submit(change, "sub_b", "updated", "active")
    has_read.wait(8)
    change("sub_b", "deleted", "canceled")
    may_respond.set()
    update.result()
    check(
        stored_status("sub_b") == "active", "a slow response makes a cancelled subscription active"
    )

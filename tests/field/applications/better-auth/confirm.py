"""Delivers signed events about a subscription, first in order and then with a fault. Nothing calls Stripe."""

import hmac
import json
import time
from contextlib import ExitStack

from api import Api
from loopback import HOST, Postgres, Process, check, free_port, is_listening, wait_until

DEADLOCK = """
CREATE FUNCTION fail() RETURNS trigger AS 'BEGIN RAISE deadlock_detected; END' LANGUAGE plpgsql;
CREATE TRIGGER fail BEFORE UPDATE ON subscription EXECUTE FUNCTION fail()
"""

port = free_port()
server = f"http://{HOST}:{port}"


def deliver(subscription: str, *changes: str) -> None:
    """Raises an error unless each event is acknowledged."""
    for change in changes:
        item = {"price": {"id": "price_pro"}, "current_period_start": 1, "current_period_end": 2}
        state = {"id": subscription, "customer": "cus_ann", "items": {"data": [item]}}
        status = "canceled" if change == "deleted" else "active"
        event = {
            "id": f"evt_{subscription}_{change}",
            "type": f"customer.subscription.{change}",
            "created": ["created", "updated", "deleted"].index(change),
            "data": {"object": state | {"status": status}},
        }
        now = int(time.time())
        digest = hmac.digest(b"whsec_dummy", f"{now}.{json.dumps(event)}".encode(), "sha256")
        api = Api(server, {"Stripe-Signature": f"t={now},v1={digest.hex()}"})
        api("POST", "/api/auth/stripe/webhook", event)


def has_status(subscription: str, status: str) -> bool:
    sql = f"""SELECT status FROM subscription WHERE "stripeSubscriptionId" = '{subscription}'"""
    return database.query(sql) == status


with ExitStack() as stack:
    database = Postgres(stack)
    env = {
        "DATABASE_URL": database.url,
        "BETTER_AUTH_URL": server,
        "STRIPE_MOCK_PORT": str(free_port()),
    }
    check(Process(stack, "node", "migrate.js", **env).child.wait() == 0, "the schema is migrated")
    database.query(
        """INSERT INTO "user" (id, name, email, "emailVerified", "stripeCustomerId")
        VALUES ('ann', 'Ann', 'ann@example.com', true, 'cus_ann')"""
    )
    Process(stack, "node", "server.js", HOST, str(port), **env)
    check(wait_until(lambda: is_listening(port), 60), "the server is listening")

    deliver("sub_a", "created", "updated", "deleted")
    check(has_status("sub_a", "canceled"), "events in order cancel a subscription")
    deliver("sub_b", "created", "deleted", "updated")
    check(has_status("sub_b", "active"), "a late update makes a cancelled subscription active")
    deliver("sub_c", "created")
    database.query(DEADLOCK)
    deliver("sub_c", "deleted")
    check(has_status("sub_c", "active"), "a cancellation is acknowledged though its UPDATE failed")

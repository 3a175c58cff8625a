"""Verifies a stand-in's webhooks with their provider's own library.

Each event is refused for over five minutes if its provider retries, so that a stale signature would fail.
"""

import json
import sys
import threading
import time
import urllib.request
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl

import standardwebhooks
import stripe
import svix
from shopify_app import ShopifyApp
from slack_sdk.signature import SignatureVerifier
from twilio.request_validator import RequestValidator

SECRET = "whsec_ZHVtbXk="
REFUSED_S = {"twilio": 0}
Verifier = Callable[[str, str, dict[str, str], str], object]


def shopify(secret: str, url: str, headers: dict[str, str], body: str) -> object:
    return ShopifyApp("dummy", secret).verify_webhook_req({"method": "POST", "url": url, "headers": headers, "body": body}).ok


def standard(secret: str, _url: str, headers: dict[str, str], body: str) -> object:
    svix.Webhook(secret).verify(body, {name: value for name, value in headers.items() if name.startswith("svix")})
    standardwebhooks.Webhook(secret).verify(body, headers)
    return True


VERIFIERS: dict[str, Verifier] = {
    "shopify": shopify,
    "slack": lambda secret, _, headers, body: SignatureVerifier(secret).is_valid_request(body, headers),
    "standard": standard,
    "stripe": lambda secret, _, headers, body: stripe.Webhook.construct_event(body, headers["Stripe-Signature"], secret).id,
    "twilio": lambda secret, url, headers, body: RequestValidator(secret).validate(
        url, dict(parse_qsl(body)), headers["X-Twilio-Signature"]
    ),
}
style = sys.argv[1]
accepted = threading.Event()
started_s = time.time()


class Endpoint(BaseHTTPRequestHandler):
    def verifies(self, secret: str, body: str) -> bool:
        try:
            return bool(VERIFIERS[style](secret, f"http://app:8000{self.path}", dict(self.headers), body))
        except (stripe.SignatureVerificationError, standardwebhooks.WebhookVerificationError):
            return False

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        is_valid = self.verifies(SECRET, body) and not self.verifies("whsec_b3RoZXI=", body)
        is_due = time.time() - started_s >= REFUSED_S.get(style, 301)
        self.send_response(200 if is_valid and is_due else 500)
        self.end_headers()
        if is_valid and is_due:
            accepted.set()


threading.Thread(target=HTTPServer(("0.0.0.0", 8000), Endpoint).serve_forever, kwargs={"poll_interval": 60}, daemon=True).start()
order = json.dumps({"note": "Zoë & co + 1"}).encode()
urllib.request.urlopen(urllib.request.Request("http://api/orders", order, {"Content-Type": "application/json"}))
sys.exit(0 if accepted.wait(1200) else "no webhook had a valid signature")

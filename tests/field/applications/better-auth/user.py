"""A user signs up, subscribes through Checkout and gives notice. Support then ends the subscription."""

import time
from urllib.request import Request, urlopen

from api import IDEMPOTENT, Api

WEB = "http://web:3000"
AUTH = f"{WEB}/api/auth"


def change_at_stripe(method: str, subscription: str, form: bytes | None = None) -> None:
    """Stands for the billing portal and the dashboard, in which the plugin leaves cancellations."""
    url = f"https://api.stripe.com/v1/subscriptions/{subscription}"
    request = Request(url, form, {"Authorization": "Bearer sk_test_dummy"}, method=method)
    urlopen(request, timeout=10).close()


browser = Api("", {"Origin": WEB}, IDEMPOTENT)
account = {"name": "Ann", "email": "ann@example.com", "password": "a-dummy-password"}
browser("POST", f"{AUTH}/sign-up/email", account)
browser("GET", browser("POST", f"{AUTH}/subscription/upgrade", {"plan": "pro"})["url"])
time.sleep(5)
[subscription] = browser("GET", f"{AUTH}/subscription/list")
browser("POST", f"{AUTH}/subscription/cancel", {"returnUrl": "/"})
change_at_stripe("POST", subscription["stripeSubscriptionId"], b"cancel_at_period_end=true")
time.sleep(5)
change_at_stripe("DELETE", subscription["stripeSubscriptionId"])

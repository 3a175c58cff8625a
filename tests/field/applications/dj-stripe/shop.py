"""The views of a site with one user. dj-stripe makes every write to the database."""

import stripe
from django.conf import settings
from django.contrib.auth.models import User
from django.http import JsonResponse
from django.urls import include, path
from djstripe.models import Customer, Subscription

stripe.enable_telemetry = False


def checkout(request):
    customer, _ = Customer.get_or_create(User.objects.get())
    session = stripe.checkout.Session.create(
        api_key=settings.STRIPE_TEST_SECRET_KEY,
        mode="subscription",
        customer=customer.id,
        line_items=[{"price": "price_pro", "quantity": 1}],
        success_url=request.build_absolute_uri("/"),
    )
    return JsonResponse({"url": session.url})


def cancel(_, at_period_end):
    subscription = Subscription.objects.get(customer__subscriber=User.objects.get())
    return JsonResponse({"status": subscription.cancel(at_period_end).status})


urlpatterns = [
    path("", lambda _: JsonResponse({})),
    path("checkout", checkout),
    path("notice", cancel, {"at_period_end": True}),
    path("cancel", cancel, {"at_period_end": False}),
    path("stripe/", include("djstripe.urls", namespace="djstripe")),
]

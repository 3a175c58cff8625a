"""Migrates the database, and adds the user and the webhook endpoint."""

import django
from django.apps import apps
from django.core.management import call_command

django.setup()
call_command("migrate", verbosity=0)
apps.get_model("auth.User").objects.create(username="ann", email="ann@example.com")
apps.get_model("djstripe.WebhookEndpoint").objects.create(
    id="we_dummy",
    djstripe_uuid="00000000-0000-4000-8000-000000000000",
    secret="whsec_dummy",
    enabled_events=["*"],
    livemode=False,
    status="enabled",
)

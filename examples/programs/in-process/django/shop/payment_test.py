"""Ordinary tests for pytest-django, which know nothing about holdover."""

import pytest
from django.test import Client

from shop.models import Order


@pytest.mark.django_db
def test_another_order_is_not_found(client: Client) -> None:
    order = Order.objects.create(cents=500)
    assert client.post(f"/orders/{order.pk + 1}/pay").status_code == 404


@pytest.mark.django_db
def test_an_order_is_charged(client: Client) -> None:
    assert not Order.objects.exists()
    order = Order.objects.create(cents=1200)
    assert client.post(f"/orders/{order.pk}/pay").json() == {"charged": 1200}

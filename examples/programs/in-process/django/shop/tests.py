"""An ordinary test, which knows nothing about holdover."""

from django.test import TestCase

from shop.models import Order


class PaymentTest(TestCase):
    def test_an_order_is_charged(self) -> None:
        order = Order.objects.create(cents=1200)
        response = self.client.post(f"/orders/{order.pk}/pay")
        self.assertEqual(response.json(), {"charged": 1200})

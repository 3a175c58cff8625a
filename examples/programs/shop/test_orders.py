"""An ordinary integration test, which knows nothing about holdover."""

import os
import time

import requests


def test_an_order_is_paid() -> None:
    url = os.environ["SHOP_URL"] + "/orders/7"
    assert requests.put(url, json={"cents": 1200}, timeout=10).status_code == 202
    time.sleep(5)
    assert requests.get(url, timeout=10).json() == {"paid": True}

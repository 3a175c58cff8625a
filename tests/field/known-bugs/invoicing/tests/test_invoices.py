import os
import time

import pytest
import requests

URL = os.environ["BILLING_URL"]


@pytest.fixture(scope="module")
def api():
    session = requests.Session()

    def call(method, path, expect=200, **body):
        response = session.request(method, URL + path, json=body or None)
        assert response.status_code == expect
        return response.json() if response.ok else None

    session.headers["X-Session"] = call("POST", "/accounts", 201, name="Acme")["token"]
    return call


@pytest.fixture(scope="module")
def customer(api):
    return api("POST", "/customers", 201, email="ann@example.com")["id"]


@pytest.fixture
def draft(api, customer):
    invoice = api("POST", "/invoices", 201, customer=customer, lines={"Design": 40_000, "Hosting": 900})
    return f"/invoices/{invoice['id']}"


def test_changes_an_address(api, customer):
    api("PUT", f"/customers/{customer}", email="billing@example.com")
    assert api("GET", "/customers") == ["billing@example.com"]


def test_discards_a_draft(api, draft):
    assert api("GET", draft) == {"status": "draft", "total_cents": 40_900}
    api("DELETE", draft)
    api("GET", draft, 404)


def test_sends_an_issued_invoice(api, draft):
    assert api("POST", f"{draft}/issue", 202) == {"number": 1}
    for _ in range(10):
        time.sleep(1)
        if api("GET", draft)["status"] == "sent":
            break
    assert api("GET", "/activities") == ["Issued invoice 1", "Sent invoice 1"]

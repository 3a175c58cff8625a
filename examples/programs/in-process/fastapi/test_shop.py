"""An ordinary test, which knows nothing about holdover."""

import psycopg
from fastapi.testclient import TestClient

from shop import DATABASE_URL, app


def test_an_order_is_charged() -> None:
    with psycopg.connect(DATABASE_URL, autocommit=True) as db:
        db.execute("INSERT INTO orders VALUES (7, 1200)")
    with TestClient(app) as client:
        assert client.post("/orders/7/pay").json() == {"charged": 1200}

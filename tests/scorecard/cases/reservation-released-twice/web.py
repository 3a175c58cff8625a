"""A warehouse. Bug: a release does not check that its reservation is still active."""

from kit import FIXED, Json, Response, serve
from postgres_store import transaction


def handle(path: str, body: Json) -> Response:
    with transaction() as sql:
        if path == "/reservations":
            if sql(
                "INSERT INTO reservations VALUES (%s, %s, %s, 'active') ON CONFLICT DO NOTHING RETURNING id",
                body["id"],
                body["sku"],
                body["quantity"],
            ):
                sql(
                    "UPDATE stock SET reserved = reserved + %s WHERE sku = %s",
                    body["quantity"],
                    body["sku"],
                )
        elif path == "/reservations/release":
            [(sku, quantity, status)] = sql(
                "SELECT sku, quantity, status FROM reservations WHERE id = %s FOR UPDATE",
                body["id"],
            )
            if status == "active" or not FIXED:
                sql("UPDATE stock SET reserved = reserved - %s WHERE sku = %s", quantity, sku)
                sql("UPDATE reservations SET status = 'released' WHERE id = %s", body["id"])
        else:
            return 200, dict(sql("SELECT sku, on_hand - reserved FROM stock"))
    return 200, {}


serve(handle)

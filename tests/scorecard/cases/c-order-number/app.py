"""CORRECT: each cart gets one order, whose number comes from a sequence. Gaps are allowed."""

import sys

from kit import serve, test
from postgres_store import query


def handle(path: str, body: dict) -> tuple[int, dict]:
    if not query("SELECT 1 FROM orders WHERE cart = %s", body["cart"]):
        number = query("SELECT nextval('order_numbers')")[0][0]
        query(
            "INSERT INTO orders (cart, number) VALUES (%s, %s) ON CONFLICT (cart) DO NOTHING",
            body["cart"],
            f"SO-{number}",
        )
    return 200, {"number": query("SELECT number FROM orders WHERE cart = %s", body["cart"])[0][0]}


if sys.argv[1] == "serve":
    serve(handle)
else:
    test("POST", "web/orders", {"cart": "cart-a"})
    test("POST", "web/orders", {"cart": "cart-b"})

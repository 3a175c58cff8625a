"""Checks that the completed loads have each order once."""

import sys

import psycopg2

cursor = psycopg2.connect("postgres://postgres@db/postgres").cursor()
cursor.execute(
    "SELECT id FROM shop.orders"
    " WHERE _dlt_load_id IN (SELECT load_id FROM shop._dlt_loads) ORDER BY id"
)
if (orders := [order for (order,) in cursor]) != [1, 2]:
    sys.exit(f"the table has the orders {orders}")

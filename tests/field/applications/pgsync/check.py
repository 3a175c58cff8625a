"""Waits for the index to equal the table."""

import json
import sys
import time
from urllib.request import urlopen

import psycopg2

cursor = psycopg2.connect("postgres://postgres@db/postgres").cursor()
for _ in range(10):
    cursor.execute("SELECT id::text, edition FROM book")
    table, index = dict(cursor.fetchall()), json.load(urlopen("http://search:9200/editions"))
    if table == index:
        sys.exit()
    time.sleep(20)
sys.exit(f"the table has {table}, but the index has {index}")

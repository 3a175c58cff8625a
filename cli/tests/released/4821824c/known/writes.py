"""Writes to a stand-in. One fault at each request breaks one of its rules."""

import time

from common import attempt, send

send("pay", "POST /charges", '{"amount": 5}')

# The key comes from a counter that a failure does not advance.
counter = 1
for order in 1, 2:
    counter += attempt("pay", "POST /refunds", f'{{"order": {order}}}', f"refund-{counter}")

for colour in "red", "blue":
    send("pay", "PUT /settings/theme", f'{{"colour": "{colour}"}}')
    time.sleep(1)

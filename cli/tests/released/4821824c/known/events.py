"""Breaks a rule of each kind, without any fault."""

import sys
import time

from common import send

print("event=corrupted", flush=True)
for _ in range(2):
    send("api", "POST /mail", '{"event": "mailed", "order": 7}')
    send("api", "POST /graphql", '{"query": "mutation Pay { pay }", "event": "paid", "order": 6}')
    send("api", "POST /rpc", '{"op": "ship", "event": "shipped", "order": 5}')
    send("sms", "POST /phones/555/texts", "{}")
send("api", "POST /rpc", '{"op": "pack"}')
for epoch in 2, 1:
    send("api", "PUT /jobs/41", f'{{"event": "wrote", "job": 41, "epoch": {epoch}}}')
for order in 8, 9:
    send("api", "POST /receipts", f'{{"order": {order}}}')
    print(f"INFO Receipt r1 is for order {order}", flush=True)
    time.sleep(1)
send("api", "POST /exports", '{"event": "submitted", "job": 5}')
print(
    '{"antithesis_assert": {"hit": true, "must_hit": true, "assert_type": "always", "display_type": "Always",'
    ' "message": "stock is positive", "id": "stock is positive", "condition": false}}',
    file=sys.stderr,
)

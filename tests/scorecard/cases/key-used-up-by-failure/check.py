from framework import connect_redis

r = connect_redis()
assert not r.exists("idempotency:use-1") or r.hget("customer:c7", "balance") != "100", (
    "the key is used up, but nothing was deducted"
)

from framework import connect_redis
from postgres_store import query

for name, text in query("SELECT name, text FROM templates"):
    assert connect_redis().get(f"template:{name}") in (None, text), "the cached template is stale"

import time

from postgres_store import query

time.sleep(30)
if query("SELECT name FROM sources"):
    assert len(query("SELECT slug FROM documents")) == 2, "an issue was never imported"

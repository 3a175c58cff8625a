from framework import status_of, transaction

with transaction() as db:
    db.execute("SELECT deleted FROM datasets WHERE id = 1")
    assert status_of("GET", "http://web:8000/datasets/1") == (404 if db.fetchone()[0] else 200), (
        "the cache is stale"
    )

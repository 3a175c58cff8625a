from postgres_store import query

assert len(query("SELECT id FROM machines")) <= 1, "one draft became several machines"

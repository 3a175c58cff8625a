"""A catalogue. Bug: the cache is cleared inside the transaction, so a reader can fill it with the old row before the commit."""

import json

from framework import FIXED, connect_redis, log, serve, transaction

r = connect_redis()


def show(_, dataset):
    if cached := r.get(f"dataset:{dataset}"):
        row = json.loads(cached)
    else:
        with transaction() as db:
            db.execute("SELECT to_json(datasets) FROM datasets WHERE id = %s", [dataset])
            (row,) = db.fetchone()
        r.set(f"dataset:{dataset}", json.dumps(row), ex=3600)
    return (404, {"error": "not found"}) if row["deleted"] else (200, row)


def mark(folder, deleted):
    with transaction() as db:
        db.execute(
            "UPDATE datasets SET deleted = %s, updated_at = now() WHERE folder_id = %s RETURNING id",
            [deleted, folder],
        )
        keys = [f"dataset:{dataset}" for (dataset,) in db.fetchall()]
        if not FIXED:
            r.delete(*keys)
        db.execute(
            "UPDATE folders SET deleted = %s, updated_at = now() WHERE id = %s", [deleted, folder]
        )
    if FIXED:
        r.delete(*keys)
    log.info("Folder %s deleted=%s", folder, deleted)
    return 200, {"id": folder, "deleted": deleted}


serve(
    {
        r"GET /datasets/(\d+)": show,
        r"DELETE /folders/(\d+)": lambda _, folder: mark(folder, True),
        r"POST /folders/(\d+)/restore": lambda _, folder: mark(folder, False),
    }
)

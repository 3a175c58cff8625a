"""Plans the erasure of an account, with one task for each of its objects."""

from kit import Json, Response, serve
from postgres_store import query, transaction

ADD_TASK = "INSERT INTO tasks (object, account) VALUES (%s, %s) ON CONFLICT DO NOTHING"


def handle(_path: str, body: Json) -> Response:
    if not body:
        return 200, dict(query("SELECT object, status FROM tasks ORDER BY object"))
    account = body["account"]
    with transaction() as sql:
        sql("INSERT INTO erasures (account) VALUES (%s) ON CONFLICT DO NOTHING", account)
        for kind in ("photo", "resume"):
            sql(ADD_TASK, f"{account}-{kind}", account)
    return 200, {}


serve(handle)

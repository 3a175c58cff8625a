"""An address book. Bug: after a failed fetch, every contact counts as removed."""

from kit import FIXED, Json, Response, call, ok, serve
from sqlite_store import migrate, query, transaction


def handle(path: str, _body: Json) -> Response:
    if path == "/contacts":
        return 200, {
            "names": [name for (name,) in query("SELECT name FROM contacts ORDER BY name")]
        }
    status, page = call("GET", "crm/contacts")
    if FIXED and not ok(status):
        return 502, {}
    with transaction() as sql:
        unseen = {email for (email,) in sql("SELECT email FROM contacts")}
        for contact in page.get("data", []):
            sql("REPLACE INTO contacts VALUES (?, ?)", contact["email"], contact["name"])
            unseen.discard(contact["email"])
        for email in sorted(unseen):
            sql("DELETE FROM contacts WHERE email = ?", email)
    return 200, {}


migrate()
serve(handle, threads=False)

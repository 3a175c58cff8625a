"""A member's profile. Bug: each edit saves the whole document, and undoes an edit that landed in between."""

from framework import FIXED, call, serve

MEMBER = "http://documents:8000/members/7"


def edit(fields: dict[str, str]) -> tuple[int, object]:
    member = call("GET", MEMBER)
    call("PUT", MEMBER, fields if FIXED else member | fields)
    return 200, {}


serve(
    {
        "POST /rename": edit,
        "POST /upgrade": edit,
        "GET /profile": lambda _: (200, call("GET", MEMBER)),
    }
)

"""A store of documents that holdover cannot read."""

from framework import serve

member: dict[str, object] = {"name": "Ann", "plan": "free"}


def update(fields: dict[str, object]) -> tuple[int, object]:
    member.update(fields)
    return 200, {}


serve({"GET /members/7": lambda _: (200, member), "PUT /members/7": update})

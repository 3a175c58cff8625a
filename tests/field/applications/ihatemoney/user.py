"""Adds a member to a shared budget, enters a bill, corrects it twice, and deletes another."""

import sys

from api import EVERY_METHOD, Api, basic_auth

PASSWORD = "only-for-tests"


def connect(server: str) -> Api:
    return Api(f"{server}/api/projects/flat", basic_auth("flat", PASSWORD), EVERY_METHOD)


def create(server: str) -> None:
    project = {"name": "flat", "id": "flat", "password": PASSWORD, "contact_email": "a@example.com"}
    Api(server, {})("POST", "/api/projects", project)
    connect(server)("POST", "/members", {"name": "a"})


def bill(what: str, amount: int, owers: list[int]) -> dict[str, object]:
    return {"date": "2026-01-01", "what": what, "payer": 1, "payed_for": owers, "amount": amount}


if __name__ == "__main__":
    if sys.argv[1:] == ["create"]:
        create("http://web:8000")
    else:
        api = connect("http://web:8000")
        member = api("POST", "/members", {"name": "b"})
        food = api("POST", "/bills", bill("food", 20, [1]))
        api("PUT", f"/bills/{food}", bill("food", 25, [1]))
        api("PUT", f"/bills/{food}", bill("food", 30, [1, member]))
        api("PUT", f"/members/{member}", {"name": "b", "weight": 2, "activated": True})
        mistake = api("POST", "/bills", bill("taxi", 12, [member]))
        api("DELETE", f"/bills/{mistake}")

"""Doubles a bill by a lost response to COMMIT, and a member by a slow INSERT."""

from contextlib import ExitStack
from urllib.error import HTTPError

from api import Api
from loopback import (
    HOST,
    Postgres,
    Process,
    Proxy,
    check,
    free_port,
    is_listening,
    wait_until,
)
from user import bill, connect, create

# The workload converts no currency. This also removes the address of the service for that.
SERVER = """
from ihatemoney.currency_convertor import CurrencyConverter
CurrencyConverter.api_url = ""
import server
"""


def refuses_member(api: Api, name: str) -> bool:
    try:
        api("POST", "/members", {"name": name})
    except HTTPError as error:
        return error.code == 400
    return False


with ExitStack() as stack:
    slow = Proxy(Postgres(stack).port, request=b"VALUES ('flat', 'slow'", delay_s=13)
    lossy = Proxy(slow.port, request=b"COMMIT")
    lossy.has_dropped = True
    port, url = free_port(), f"postgresql+psycopg2://postgres@{HOST}:{lossy.port}/postgres"
    Process(stack, "python3", "-c", SERVER, f"{HOST}:{port}", DATABASE_URL=url)
    check(wait_until(lambda: is_listening(port), 120), "the server is listening")
    create(f"http://{HOST}:{port}")
    api = connect(f"http://{HOST}:{port}")

    api("POST", "/bills", bill("food", 20, [1]))
    check(len(api("GET", "/bills")) == 1, "a bill is entered once")
    lossy.has_dropped = False
    api("POST", "/bills", bill("taxi", 12, [1]))
    check(len(api("GET", "/bills")) == 3, "after a lost response to COMMIT, it is entered twice")

    check(refuses_member(api, "a"), "a second member of one name is refused")
    api("POST", "/members", {"name": "slow"})
    check(
        wait_until(lambda: [m["name"] for m in api("GET", "/members")].count("slow") == 2, 10),
        "a retry that overtakes a slow INSERT creates one",
    )

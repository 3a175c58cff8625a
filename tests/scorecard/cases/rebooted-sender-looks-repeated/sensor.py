"""Numbers its messages in memory, and repeats each until it is acknowledged."""

import itertools

from kit import Json, Response, retry, serve

numbers = itertools.count(1)


def handle(_path: str, body: Json) -> Response:
    retry("POST", "gateway/messages", {"sender": "roof", "sequence": next(numbers), **body})
    print("Sent the reading of", body["period"])
    return 200, {}


serve(handle, threads=False)

"""Creates a collection, writes documents to it, or checks that every document is there."""

import sys
import time
from collections.abc import Callable
from functools import partial
from typing import TypeVar

from pymongo import MongoClient
from pymongo.errors import PyMongoError

T = TypeVar("T")
DOCUMENTS = [{"_id": number, "value": f"value-{number}"} for number in range(4)]

# Without `journal`, a standalone server acknowledges a write that is only in memory.
client: MongoClient[dict[str, object]] = MongoClient("mongodb://db/?journal=true&timeoutMS=2000")
items = client.app.items


def retry(request: Callable[[], T]) -> T:
    while True:
        try:
            return request()
        except PyMongoError as error:
            print("retrying:", error)
            time.sleep(1)


match sys.argv[1]:
    case "migrate":
        client.app.create_collection("items")
    case "write":
        for document in DOCUMENTS:
            retry(partial(items.replace_one, {"_id": document["_id"]}, document, upsert=True))
            time.sleep(0.1)
    case "check":
        found = retry(lambda: list(items.find().sort("_id")))
        if found != DOCUMENTS:
            sys.exit(f"wrote {DOCUMENTS}, but read {found}")

"""The application's form, which stays open after an error and is submitted again."""

import uuid

from kit import FIXED, ok, retry


def save(address: str, username: str) -> bool:
    draft = {"address": address, "username": username}
    if FIXED:
        draft["id"] = str(uuid.uuid4())
    status, _ = retry("POST", "http://web/machines", draft)
    return ok(status)

"""Shares a secret, and opens its link twice, a second apart."""

import json
import threading
import time
from urllib.error import HTTPError
from urllib.request import Request, urlopen

SECRET = b"swordfish"


def share(url: str) -> str:
    request = Request(url, b"ttl=week&password=" + SECRET, {"Accept": "application/json"})
    return str(json.load(urlopen(request, timeout=30))["link"])


def reveals(link: str) -> bool:
    try:
        return SECRET in urlopen(link, b"", timeout=30).read()
    except HTTPError:
        return False


def visit(link: str) -> None:
    if reveals(link):
        print("event=revealed\n", end="")


if __name__ == "__main__":
    link = share("http://web:5000/")
    for _ in range(2):
        time.sleep(1)
        threading.Thread(target=visit, args=[link]).start()

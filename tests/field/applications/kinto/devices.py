"""Two devices edit one record a second apart, each on the condition that it has not changed."""

import json
import sys
import threading
import time
from base64 import b64encode
from urllib.request import Request, urlopen

BUCKET = "/v1/buckets/home"
COLLECTION = f"{BUCKET}/collections/lists"
RECORD = f"{COLLECTION}/records/shopping"
HEADERS = {
    "Authorization": "Basic " + b64encode(b"ann:only-for-tests").decode(),
    "Content-Type": "application/json",
}


def put(url: str, editors: list[str], condition: dict[str, str]) -> None:
    body = json.dumps({"data": {"editors": editors}}).encode()
    urlopen(Request(url, body, HEADERS | condition, method="PUT"), timeout=30).read()


def create(server: str) -> None:
    for path in BUCKET, COLLECTION, RECORD:
        put(server + path, [], {})


def read(server: str) -> tuple[list[str], str]:
    response = urlopen(Request(server + RECORD, headers=HEADERS), timeout=30)
    return json.load(response)["data"]["editors"], response.headers["ETag"]


def edit(server: str, device: str) -> None:
    editors, version = read(server)
    put(server + RECORD, [*editors, device], {"If-Match": version})
    print(f"event=saved device={device} version={version}\n", end="")


if __name__ == "__main__":
    server = "http://web:8888"
    if sys.argv[1] == "create":
        create(server)
    else:
        for device in "phone", "laptop":
            threading.Thread(target=edit, args=[server, device]).start()
            time.sleep(1)

"""Creates a bucket, writes objects to it, or checks that every object is there."""

import sys
import time
from collections.abc import Callable
from functools import partial
from io import BytesIO
from typing import TypeVar

from minio import Minio
from minio.error import MinioException, S3Error
from urllib3 import PoolManager
from urllib3.exceptions import HTTPError

T = TypeVar("T")
OBJECTS = {f"item-{number}": f"value-{number}".encode() for number in range(4)}

s3 = Minio(
    "s3:8333",
    access_key="test",
    secret_key="test",
    region="us-east-1",
    secure=False,
    http_client=PoolManager(timeout=2, retries=False),
)


def retry(request: Callable[[], T]) -> T:
    while True:
        try:
            return request()
        except (MinioException, HTTPError) as error:
            print("retrying:", error)
            time.sleep(1)


def put(name: str, value: bytes) -> None:
    s3.put_object("items", name, BytesIO(value), len(value))


def get(name: str) -> bytes | None:
    try:
        return s3.get_object("items", name).read()
    except S3Error as error:
        if error.code in ("NoSuchBucket", "NoSuchKey"):
            return None
        raise


match sys.argv[1]:
    case "migrate":
        s3.make_bucket("items")
        # The first object of a bucket waits 15 s for the server to allocate its storage.
        retry(partial(put, "first", b"first"))
    case "write":
        for name, value in OBJECTS.items():
            retry(partial(put, name, value))
            time.sleep(0.1)
    case "check":
        found = {name: retry(partial(get, name)) for name in OBJECTS}
        if found != OBJECTS:
            sys.exit(f"wrote {OBJECTS}, but read {found}")

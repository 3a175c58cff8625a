"""Mirrors data files. Bug: a failed download leaves its file, and the next run takes that for complete."""

import urllib.request
from pathlib import Path

from framework import FIXED, log, tls

tls()


def download(url, path):
    with (
        urllib.request.urlopen(url, timeout=10, context=tls()) as response,
        open(path, "wb") as file,
    ):
        while chunk := response.read1(65536):
            file.write(chunk)
        if response.length:
            raise OSError("the connection closed early")


for name in ["monday.csv", "tuesday.csv"]:
    path = Path("/data") / name
    if not path.exists():
        try:
            download(f"https://api.archive.example/files/{name}", path)
        except BaseException:
            if FIXED:
                path.unlink(missing_ok=True)
            raise
    log.info("Have %s (%d bytes)", name, path.stat().st_size)

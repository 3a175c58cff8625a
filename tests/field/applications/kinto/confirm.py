"""Edits a record from two threads with If-Match, without any fault. One edit is lost."""

import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from urllib.error import HTTPError

from devices import RECORD, create, put, read
from loopback import HOST, Postgres, Process, check, free_port, is_listening, wait_until

port = free_port()
server = f"http://{HOST}:{port}"


def save(device: str, version: str) -> int:
    try:
        put(server + RECORD, [device], {"If-Match": version})
    except HTTPError as error:
        return error.code
    return 200


def save_twice(threads: int) -> list[int]:
    _, version = read(server)
    with ThreadPoolExecutor(threads) as pool:
        return list(pool.map(save, ["phone", "laptop"], [version] * 2))


with ExitStack() as stack:
    url = Postgres(stack).url.replace("postgres:", "postgresql+psycopg2:")
    env = ["env", f"KINTO_STORAGE_URL={url}", f"KINTO_PERMISSION_URL={url}"]
    migrate = ["python3", "packages/bin/kinto", "migrate", "--ini", "kinto.ini"]
    subprocess.run([*env, *migrate], check=True, capture_output=True)
    Process(stack, *env, "python3", "server.py", f"{HOST}:{port}")
    check(wait_until(lambda: is_listening(port), 60), "the server is listening")
    create(server)
    check(save_twice(threads=1) == [200, 412], "the second of two edits in a row is rejected")
    races = sum(save_twice(threads=2) == [200, 200] for _ in range(20))
    check(races, f"two simultaneous edits of one version both succeed, in {races} of 20 attempts")

"""Delays one bulk request, with PGSync's default settings. The index keeps the older edition."""

import json
import subprocess
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from urllib.request import urlopen

from loopback import (
    HOST,
    Postgres,
    Process,
    Proxy,
    Redis,
    check,
    free_port,
    is_listening,
    wait_until,
)


def edition_after_delay(*options: str) -> int:
    with ExitStack() as stack:
        postgres, redis, port = Postgres(stack, "-c wal_level=logical"), Redis(stack), free_port()
        postgres.query(Path("schema.sql").read_text())
        search = Process(stack, "python3", "search.py", HOST, str(port))
        wait_until(lambda: is_listening(port), 30)
        proxy = Proxy(port, b"_bulk", delay_s=5)
        env = ["env", f"CHECKPOINT_PATH={stack.enter_context(tempfile.TemporaryDirectory())}"]
        env += [f"PG_HOST={HOST}", f"PG_PORT={postgres.port}", "PG_USER=postgres"]
        env += [f"REDIS_HOST={HOST}", f"REDIS_PORT={redis.port}"]
        env += [f"ELASTICSEARCH_HOST={HOST}", f"ELASTICSEARCH_PORT={proxy.port}"]
        bootstrap = [*env, "python3", "packages/bin/bootstrap", "--config=schema.json"]
        subprocess.run(bootstrap, check=True, capture_output=True)
        daemon = [*env, "python3", "-u", "packages/bin/pgsync", "--config=schema.json", "--daemon"]
        check(Process(stack, *daemon, *options).prints("Xlog:", 60), "the daemon is running")

        postgres.query("INSERT INTO book VALUES (1, 1)")
        check(wait_until(lambda: proxy.has_delayed, 30), "the request for edition 1 is delayed")
        postgres.query("UPDATE book SET edition = 2")
        check(search.prints("edition=1") and search.prints("edition=2"), "both editions arrive")
        time.sleep(10)
        return int(json.load(urlopen(f"http://{HOST}:{port}/editions"))["1"])


check(edition_after_delay() == 1, "the index keeps edition 1, although the table has edition 2")
check(edition_after_delay("--num_workers=1") == 2, "with one worker, it has edition 2")

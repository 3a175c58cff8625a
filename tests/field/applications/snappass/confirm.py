"""Opens a link twice while Redis delays writes. Both requests get the secret."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from loopback import HOST, Process, Redis, check, free_port, is_listening, wait_until
from user import reveals, share

with ExitStack() as stack:
    redis, port = Redis(stack), free_port()
    # The `snappass` command would listen on every interface.
    web = ["-m", "flask", "--app=snappass.main", "run", f"--host={HOST}", f"--port={port}"]
    Process(stack, "python3", *web, REDIS_URL=f"redis://{HOST}:{redis.port}", NO_SSL="true")
    check(wait_until(lambda: is_listening(port), 60), "the server is listening")
    link = share(f"http://{HOST}:{port}/")
    check(reveals(link) and not reveals(link), "of two requests in a row, one gets the secret")
    link = share(f"http://{HOST}:{port}/")
    redis.query("CLIENT", "PAUSE", "2000", "WRITE")
    pool = stack.enter_context(ThreadPoolExecutor())
    check(all(pool.map(reveals, [link, link])), "two overlapping requests both get it")

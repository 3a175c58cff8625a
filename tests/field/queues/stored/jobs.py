"""The job, which is safe to repeat."""

from redis import Redis

store = Redis("db", socket_timeout=10, socket_connect_timeout=5)


def complete(order: str) -> None:
    writes = store.pipeline()
    writes.hset(f"order:{order}", "state", "done")
    writes.srem("open", order)
    writes.execute()

"""An actor on the Redis broker."""

import json
import os
import time

import dramatiq
from dramatiq.brokers.redis import RedisBroker

# Maintenance requeues the messages of dead workers. A tenth of all commands run it, not the default thousandth.
broker = RedisBroker(
    host=os.getenv("REDIS_HOST", "db"),
    port=int(os.getenv("REDIS_PORT", "6379")),
    socket_timeout=10,
    heartbeat_timeout=20_000,
    maintenance_chance=100_000,
)
dramatiq.set_broker(broker)


def log(event: str, video: str) -> None:
    # `sys.stdout` is a pipe to the parent process, which could die before it prints the line.
    os.write(1, json.dumps({"event": event, "video": video}).encode() + b"\n")


@dramatiq.actor
def render(video: str) -> None:
    log("started", video)
    time.sleep(3)
    log("rendered", video)

"""A task that is acknowledged only after it has run."""

import json
import time

from celery import Celery  # type: ignore[import-untyped]

app = Celery(broker="redis://db")
app.conf.update(
    task_acks_late=True,
    task_reject_on_worker_lost=True,
    broker_transport_options={"visibility_timeout": 30, "socket_timeout": 10},
    worker_redirect_stdouts=False,
)


def log(event: str, video: str) -> None:
    print(json.dumps({"event": event, "video": video}), flush=True)


def render(video: str) -> None:
    log("started", video)
    time.sleep(3)
    log("rendered", video)


render_task = app.task(render)

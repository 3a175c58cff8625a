"""The job that `rq worker` runs."""

import json
import time


def render(video: str) -> None:
    print(json.dumps({"event": "started", "video": video}), flush=True)
    time.sleep(40)
    print(json.dumps({"event": "rendered", "video": video}), flush=True)

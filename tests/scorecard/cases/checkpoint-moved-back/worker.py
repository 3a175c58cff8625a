"""Competing subscribers. Bug: a checkpoint is saved without the version of the lease."""

import time
import uuid

from kit import FIXED, call, every, must, ok


def subscribe() -> None:
    # An error ends the subscription, and the next one competes under a new name.
    holder = {"holder": uuid.uuid4().hex}
    status, lease = call("POST", "store/lease", holder)
    if not ok(status):
        return
    position = must("GET", "store/checkpoint")["position"]
    while True:
        if events := must("GET", f"store/events?after={position}")["events"]:
            [(position, product)] = events
            must("PUT", f"search/products/{product}", {"name": product})
            must("PUT", "store/checkpoint", {"position": position, **(lease if FIXED else {})})
        else:
            time.sleep(8)
        if must("POST", "store/lease", holder) != lease:
            return


every(8, subscribe)

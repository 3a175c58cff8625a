"""Runs a job daily at 02:30 in Berlin. FIXED=1 skips the second pass through a repeated hour."""

import json
import os
import time
from datetime import datetime
from zoneinfo import ZoneInfo

ZONE = ZoneInfo("Europe/Berlin")


def due(moment):
    local = datetime.fromtimestamp(moment, ZONE)
    return (local.hour, local.minute) == (2, 30) and not (local.fold and os.getenv("FIXED"))


moment = int(time.time()) // 1800 * 1800
while True:
    moment += 1800
    if due(moment):
        while (left := moment - time.time()) > 0:
            time.sleep(left)
        print(
            json.dumps({"event": "fired", "day": str(datetime.fromtimestamp(moment, ZONE).date())})
        )

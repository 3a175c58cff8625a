"""Sends one task and exits."""

import asyncio

from taskiq.exceptions import SendTaskError
from tasks import log, render


async def main() -> None:
    while True:
        try:
            await render.kiq("intro")
            break
        except SendTaskError as error:
            print(repr(error), flush=True)
            await asyncio.sleep(1)
    log("accepted", "intro")


asyncio.run(main())

"""Defers one job and exits. It is restarted after an error."""

import asyncio

from tasks import app, log, render


async def main() -> None:
    async with app.open_async():
        await render.defer_async(video="intro")
        log("accepted", "intro")


asyncio.run(main())

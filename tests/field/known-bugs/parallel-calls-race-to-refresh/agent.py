"""Three turns with two parallel tool calls. Each call refreshes after a 401; with FIXED=1 they share one refresh."""

import asyncio
import contextlib
import os

from web import Failed, call, emit, insist

tokens = insist("provider", "POST", "/login")
refreshing = asyncio.Lock() if os.getenv("FIXED") else contextlib.nullcontext()


async def post(path, token):
    while True:
        try:
            return 200, await asyncio.to_thread(call, "provider", "POST", path, token)
        except Failed as error:
            if error.args[0] in (400, 401):
                return error.args[0], None
            await asyncio.sleep(1)


async def tool():
    global tokens
    while used := tokens:
        if (await post("/tool", used["access"]))[0] == 200:
            return emit("tool_ended", status="ok")
        async with refreshing:
            if tokens is used:
                tokens = (await post("/token", [used["refresh"], os.urandom(8).hex()]))[1]
    emit("tool_ended", status="signed-out")


async def main():
    for turn in range(3):
        await asyncio.gather(tool(), tool())
        await asyncio.sleep(1)


asyncio.run(main())

"""`write` stores rows, `check` reads them, and `monitor` promotes the standby if the primary fails."""

import asyncio
import json
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import asyncpg
from antithesis.assertions import sometimes  # type: ignore[import-untyped]

WRITES = {f"key-{n}": f"value-{n}" for n in range(3)}
ERRORS = (
    OSError,
    asyncpg.PostgresError,
    asyncpg.InterfaceError,
    asyncpg.InternalClientError,
)
STANDBY = "standby/postgres"
# The standby comes first, because the old primary stays writable after a promotion.
WRITABLE = "standby,primary/postgres?target_session_attrs=read-write"
# With DO NOTHING, a retry would find a row that the standby lacks, and return without waiting.
UPSERT = "INSERT INTO writes VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = $2"


@asynccontextmanager
async def connect(target: str) -> AsyncIterator["asyncpg.Connection[asyncpg.Record]"]:
    url = f"postgres://postgres@{target}"
    connection = await asyncpg.connect(url, ssl=False, timeout=2, command_timeout=2)
    try:
        yield connection
    finally:
        connection.terminate()


async def query(target: str, statement: str, *arguments: str) -> list[asyncpg.Record]:
    while True:
        try:
            async with connect(target) as connection:
                return await connection.fetch(statement, *arguments)
        except ERRORS as error:
            print(f"retrying: {error!r}")
            await asyncio.sleep(1)


async def write() -> None:
    for key, value in WRITES.items():
        await query(WRITABLE, UPSERT, key, value)
        print(json.dumps({"event": "acknowledged", "key": key}))


async def check() -> None:
    """Promoted or not, the standby must have every acknowledged write."""
    rows = await query(STANDBY, "SELECT key, value, pg_is_in_recovery() FROM writes")
    found = {row["key"]: row["value"] for row in rows}
    assert found == WRITES, f"the standby has {found}"
    sometimes(not rows[0]["pg_is_in_recovery"], "the standby is promoted", {})


async def monitor() -> None:
    failures = 0
    while failures < 2:
        try:
            async with connect("primary/postgres") as connection:
                while True:
                    await connection.execute("SELECT")
                    failures = 0
                    await asyncio.sleep(1)
        except ERRORS:
            failures += 1
            await asyncio.sleep(1)
    # A crash can interrupt a promotion, so repeat the request until it has taken effect.
    while await query(STANDBY, "SELECT pg_promote(false) WHERE pg_is_in_recovery()"):
        await asyncio.sleep(1)
    print(json.dumps({"event": "promoted"}))


asyncio.run({"write": write, "check": check, "monitor": monitor}[sys.argv[1]]())

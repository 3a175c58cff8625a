"""`start` starts workflows, `work` runs them, and `check` reads their results."""

import asyncio
import json
import sys
from contextlib import suppress
from datetime import timedelta

from temporalio import activity, workflow
from temporalio.client import Client
from temporalio.common import WorkflowIDReusePolicy
from temporalio.exceptions import WorkflowAlreadyStartedError
from temporalio.service import RPCError
from temporalio.worker import UnsandboxedWorkflowRunner, Worker

NUMBERS = [3, 4]
TIMEOUT = timedelta(seconds=3)


@activity.defn
async def square(number: int) -> int:
    return number * number


@workflow.defn
class Square:
    @workflow.run
    async def run(self, number: int) -> int:
        return await workflow.execute_activity(
            square, number, start_to_close_timeout=TIMEOUT
        )


async def connect() -> Client:
    return await Client.connect("temporal:7233", lazy=sys.argv[1] != "work")


async def work() -> None:
    await Worker(
        await connect(),
        task_queue="squares",
        workflows=[Square],
        activities=[square],
        # The sandbox would import this module again for each workflow.
        workflow_runner=UnsandboxedWorkflowRunner(),
    ).run()


async def start() -> None:
    client = await connect()
    for number in NUMBERS:
        while True:
            try:
                # The id makes a retry harmless.
                with suppress(WorkflowAlreadyStartedError):
                    await client.start_workflow(
                        Square.run,
                        number,
                        id=f"square-{number}",
                        id_reuse_policy=WorkflowIDReusePolicy.REJECT_DUPLICATE,
                        task_queue="squares",
                        task_timeout=TIMEOUT,
                        rpc_timeout=TIMEOUT,
                    )
                break
            except (
                RPCError,
                RuntimeError,
            ) as error:  # RuntimeError: it could not connect
                print(f"retrying: {error}")
                await asyncio.sleep(1)
        print(json.dumps({"event": "started", "number": number}))


async def check() -> None:
    client = await connect()
    for number in NUMBERS:
        result = await client.get_workflow_handle(f"square-{number}").result()
        assert result == number * number, f"the square of {number} is {result}"


asyncio.run({"work": work, "start": start, "check": check}[sys.argv[1]]())

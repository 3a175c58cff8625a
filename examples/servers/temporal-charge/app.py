"""`order` starts a workflow for each order, and `work` runs them. Each charges its order once."""

import asyncio
import json
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import timedelta
from urllib.request import Request, urlopen

from temporalio import activity, workflow
from temporalio.client import Client
from temporalio.common import RetryPolicy, WorkflowIDReusePolicy
from temporalio.exceptions import WorkflowAlreadyStartedError
from temporalio.service import RPCError
from temporalio.worker import UnsandboxedWorkflowRunner, Worker

ORDERS = ["order-1", "order-2"]
TIMEOUT = timedelta(seconds=3)


@activity.defn
def charge(order: str) -> None:
    # Temporal runs an activity again whenever it has not heard of its result.
    key = {"Idempotency-Key": order} if "--fixed" in sys.argv else {}
    body = json.dumps({"order": order, "cents": 850}).encode()
    headers = {"Content-Type": "application/json", **key}
    with urlopen(Request("http://payments/v1/charges", body, headers), timeout=2):
        pass


@workflow.defn
class Checkout:
    @workflow.run
    async def run(self, order: str) -> None:
        await workflow.execute_activity(
            charge,
            order,
            start_to_close_timeout=TIMEOUT,
            retry_policy=RetryPolicy(maximum_interval=TIMEOUT),
        )


async def work() -> None:
    await Worker(
        await Client.connect("temporal:7233"),
        task_queue="orders",
        workflows=[Checkout],
        activities=[charge],
        activity_executor=ThreadPoolExecutor(len(ORDERS)),
        max_concurrent_activities=len(ORDERS),
        # The sandbox would import this module again for each workflow.
        workflow_runner=UnsandboxedWorkflowRunner(),
    ).run()


async def check_out(order: str) -> None:
    client = await Client.connect("temporal:7233")
    # The id makes a retry harmless.
    with suppress(WorkflowAlreadyStartedError):
        await client.start_workflow(
            Checkout.run,
            order,
            id=order,
            id_reuse_policy=WorkflowIDReusePolicy.REJECT_DUPLICATE,
            task_queue="orders",
            task_timeout=TIMEOUT,
            rpc_timeout=TIMEOUT,
        )
    await client.get_workflow_handle(order).result(rpc_timeout=TIMEOUT)


async def place_orders() -> None:
    for order in ORDERS:
        while True:
            try:
                await check_out(order)
                break
            # RuntimeError: it could not connect.
            except (RPCError, RuntimeError) as error:
                print(f"retrying: {error}")
                await asyncio.sleep(1)


asyncio.run({"work": work, "order": place_orders}[sys.argv[1]]())

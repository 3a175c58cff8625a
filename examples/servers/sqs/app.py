"""`send` queues payouts, and `consume` pays each through an outside API."""

import json
import sys
import time
from http.client import HTTPException
from urllib.request import Request, urlopen

import boto3
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

PAYOUTS = ["payout-1", "payout-2"]

sqs = boto3.client("sqs", config=Config(connect_timeout=5, read_timeout=25))


def queue_url() -> str:
    """The server keeps queues only in memory, so each run creates this one. That is idempotent."""
    return sqs.create_queue(QueueName="payouts")["QueueUrl"]


def send() -> None:
    url = queue_url()
    for payout in PAYOUTS:
        sqs.send_message(QueueUrl=url, MessageBody=payout)


def pay(payout: str) -> None:
    # A retried send makes a second message, so the message's id would not do as the key.
    key = {"Idempotency-Key": payout} if "--fixed" in sys.argv else {}
    body = json.dumps({"payout": payout, "cents": 850}).encode()
    headers = {"Content-Type": "application/json", **key}
    with urlopen(Request("http://payments/v1/transfers", body, headers), timeout=2):
        pass


def consume() -> None:
    url = queue_url()
    while True:
        try:
            page = sqs.receive_message(
                QueueUrl=url, WaitTimeSeconds=20, VisibilityTimeout=4
            )
            for message in page.get("Messages", []):
                pay(message["Body"])
                sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
        except (BotoCoreError, ClientError, HTTPException, OSError) as error:
            print(f"retrying: {error}")
            time.sleep(1)


{"send": send, "consume": consume}[sys.argv[1]]()

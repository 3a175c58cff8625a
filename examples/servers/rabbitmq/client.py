"""Declares a queue, publishes messages to it, or checks that every confirmed message is there."""

import sys
import time
from collections.abc import Callable
from functools import partial
from typing import TypeVar

import pika
from pika.adapters.blocking_connection import BlockingChannel
from pika.adapters.utils.connection_workflow import AMQPConnectorException
from pika.exceptions import AMQPError

T = TypeVar("T")
MESSAGES = [f"value-{number}".encode() for number in range(4)]
BROKER = pika.ConnectionParameters("mq", heartbeat=2, socket_timeout=2, stack_timeout=4, blocked_connection_timeout=4)


def retry(request: Callable[[BlockingChannel], T]) -> T:
    while True:
        try:
            with pika.BlockingConnection(BROKER) as connection:
                return request(connection.channel())
        except (AMQPError, AMQPConnectorException, OSError) as error:
            print("retrying:", repr(error))
            time.sleep(1)


def publish(message: bytes, channel: BlockingChannel) -> None:
    """Returns once the broker has confirmed the message."""
    channel.confirm_delivery()
    channel.basic_publish("", "items", message, pika.BasicProperties(delivery_mode=2), mandatory=True)


def peek(channel: BlockingChannel) -> list[bytes]:
    """Acknowledges nothing, so that a retry finds the same messages."""
    found = []
    while (body := channel.basic_get("items")[2]) is not None:
        found.append(body)
    return found


match sys.argv[1]:
    case "migrate":
        retry(lambda channel: channel.queue_declare("items", durable=True, arguments={"x-queue-type": "quorum"}))
    case "write":
        for message in MESSAGES:
            retry(partial(publish, message))
            time.sleep(0.1)
    case "check":
        # A retry can publish a message twice.
        found = retry(peek)
        if set(found) != set(MESSAGES):
            sys.exit(f"published {MESSAGES}, but received {found}")

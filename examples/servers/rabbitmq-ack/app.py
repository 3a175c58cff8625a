"""A worker turns orders into invoices. With --fixed, it acknowledges an order only after that."""

import json
import sys

import pika

BROKER = pika.ConnectionParameters("mq", heartbeat=2, socket_timeout=2, stack_timeout=4)
IS_FIXED = "--fixed" in sys.argv

with pika.BlockingConnection(BROKER) as connection:
    channel = connection.channel()
    channel.confirm_delivery()
    match sys.argv[1]:
        case "migrate":
            channel.queue_declare("orders", durable=True)
            channel.queue_declare("invoices", durable=True)
        case "order":
            channel.basic_publish("", "orders", b"1")
            print(json.dumps({"event": "ordered", "order": 1}))
        case "work":
            for delivery, _, order in channel.consume("orders"):
                assert delivery and delivery.delivery_tag and order
                if not IS_FIXED:
                    channel.basic_ack(delivery.delivery_tag)
                connection.sleep(0.1)  # renders the invoice
                channel.basic_publish("", "invoices", order)
                if IS_FIXED:
                    channel.basic_ack(delivery.delivery_tag)
        case "book":
            for delivery, _, order in channel.consume("invoices"):
                assert delivery and delivery.delivery_tag and order
                print(json.dumps({"event": "invoiced", "order": int(order)}))
                channel.basic_ack(delivery.delivery_tag)

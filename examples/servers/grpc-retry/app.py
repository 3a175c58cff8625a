"""A payment service and a client that retries. With --fixed, the service remembers each order."""

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import grpc

charged: set[bytes] = set()


def charge(order: bytes, _context: grpc.ServicerContext) -> bytes:
    if "--fixed" not in sys.argv or order not in charged:
        charged.add(order)
        print(json.dumps({"event": "charged", "order": order.decode()}))
    return b"paid"


def serve() -> None:
    service = grpc.method_handlers_generic_handler("shop.v1.Payments", {"Charge": grpc.unary_unary_rpc_method_handler(charge)})
    server = grpc.server(ThreadPoolExecutor(1), [service])
    server.add_insecure_port("0.0.0.0:50051")
    server.start()
    print("listening")
    server.wait_for_termination()


def pay(channel: grpc.Channel, order: bytes) -> None:
    call: grpc.UnaryUnaryMultiCallable[bytes, bytes] = channel.unary_unary("/shop.v1.Payments/Charge")
    while True:
        try:
            call(order, timeout=2)
            return
        except grpc.RpcError as error:
            print("retrying after", error.code().name)
            time.sleep(1)


if sys.argv[1] == "serve":
    serve()
else:
    with grpc.insecure_channel("payments:50051") as payments:
        pay(payments, b"1")
        pay(payments, b"2")

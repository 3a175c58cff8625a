"""Just enough AMQP for one message to pass from a shop through a broker to a worker."""

import socket
import struct
import sys
import time


def frame(kind, payload):
    return struct.pack(">BHI", kind, 1, len(payload)) + payload + b"\xce"


def method(class_id, method_id, arguments=b""):
    return frame(1, struct.pack(">HH", class_id, method_id) + arguments)


PREFACE, TAG, CONTENT = b"AMQP\0\0\x09\x01", struct.pack(">Q?", 1, False), frame(2, bytes(14))

if sys.argv[1] == "broker":
    listener = socket.create_server(("", 5672))
    print("ready")
    worker, shop = listener.accept()[0], listener.accept()[0]
    while data := shop.recv(999):
        if data == method(90, 20):
            shop.sendall(method(90, 21))
    time.sleep(1)
    worker.sendall(method(60, 60, b"\x01c" + TAG + b"\0\0") + CONTENT)
    time.sleep(1e6)
elif sys.argv[1] == "worker":
    broker = socket.create_connection(("broker", 5672))
    broker.sendall(PREFACE + method(60, 20, b"\0\0\x06orders\x01c\x08"))
    print("ready")
    broker.recv(999)
    time.sleep(0.2)
    print('{"event": "invoiced"}')
    broker.sendall(method(60, 80, TAG))
    time.sleep(1e6)
else:
    with socket.create_connection(("broker", 5672)) as broker:
        for data in PREFACE, method(90, 20), method(60, 40, b"\0\0\0\x06orders\0") + CONTENT, method(90, 20):
            broker.sendall(data)
            time.sleep(0.1)
        broker.recv(999)
    time.sleep(2)

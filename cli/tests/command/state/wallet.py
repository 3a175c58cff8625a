"""A wallet whose client repeats a deposit. STORE says where the balance is, and FIXED makes a deposit count once."""

import json
import os
import sys

import light_http

STORE = os.environ.get("STORE", "")
KEY = os.environ["API_KEY"]
NOTE = "<b>\x1b[2J\n::error::x"
deposits = []
session = os.urandom(8).hex()


def redis(*words):
    import socket

    with socket.create_connection((b"redis", 6379)) as connection:
        for command in [["AUTH", "opensesame"], ["SELECT", "3"], words]:
            parts = [f"${len(word)}\r\n{word}\r\n" for word in command]
            connection.sendall(f"*{len(parts)}\r\n{''.join(parts)}".encode())
            assert not connection.recv(100).startswith(b"-")


def store(deposit):
    deposits.append(deposit)
    if STORE == "file":
        with open("/data/deposits.json", "w") as file:
            json.dump(deposits, file)
    elif STORE == "api":
        light_http.request("api", "POST", "/charges", json.dumps({"cents": deposit["cents"]}), {})
    elif STORE == "redis":
        redis("INCRBY", "string:ann", "30")
        redis("HSET", "hash:ann", "smtp", "hunter" + "three")
        redis("HINCRBY", "hash:ann", "cents", "30")
        redis("RPUSH", "list:ann", json.dumps(deposit))
        redis("SADD", "set:ann", json.dumps({"cents": 30, "id": len(deposits)}))
        redis("ZINCRBY", "sorted:ann", "30", "cents")
        redis("XADD", "stream:ann", "*", "cents", "30")
        redis("SET", "cache:ann", str(len(deposits)), "EX", "9000")


def handle(request):
    status, answer = 200, {}
    if request.method == "POST":
        deposit = json.loads(request.body)
        deposit["password"] = "hunter" + "two"
        if not (os.environ.get("FIXED") and deposit in deposits):
            store(deposit)
    elif request.method == "DELETE":
        redis("FLUSHDB")
    else:
        is_known = (request.headers["Cookie"], request.headers["X-Api-Key"]) == (f"s={session}", KEY)
        status, answer = 200 if is_known else 401, {"cents": sum(one["cents"] for one in deposits)}
    # Without a length, the response ends with its connection.
    request.stream.write_message(f"HTTP/1.0 {status} -", {"Set-Cookie": f"s={session}"}, json.dumps(answer).encode())


def call(method, path, body="", cookie=""):
    while True:
        try:
            return light_http.request("wallet", method, path, body, {"Cookie": cookie, "X-Api-Key": KEY}).headers["Set-Cookie"]
        except OSError:
            pass


if sys.argv[1] == "serve":
    light_http.Server(handle).serve_forever()
cookie = call("POST", "/deposits", json.dumps({"account": "ann", "cents": 30, "note": NOTE}))
if sys.argv[1] == "read":
    call("GET", "/balance", cookie=cookie)
elif sys.argv[1] == "tidy":
    call("DELETE", "/deposits")

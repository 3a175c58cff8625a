"""Passes credentials through every channel. Its bug is that a retried order stores a setting twice."""

import os
import socket
import sys
from contextlib import suppress

INSERT = "INSERT INTO settings VALUES ('smtp_password', 'dummyValue', 'Bearer dummyH', '{''pin'':''dummyD''}', 'dummyColumn')"
CLIENTS = {
    "postgres": ["psql", "-X", "-h", "postgres", "-U", "postgres", "-c"],
    "mysql": ["mariadb", "--no-defaults", "-h", "mysql", "-u", "root", "app", "-e"],
}
with open("store") as choice:
    STORE = choice.read()


def talk(host: str, port: int, *messages: str) -> bytes:
    with socket.create_connection((host.encode(), port), 5) as peer:
        for message in messages:
            peer.sendall(message.encode())
            answer = peer.recv(999)
        return answer


def post(host: str, path: str, body: str, headers: str = "") -> bytes:
    return talk(host, 80, f"POST {path} HTTP/1.1\r\n{headers}Content-Length: {len(body)}\r\n\r\n{body}")


def redis(command: str) -> str:
    words = command.split()
    return f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)


def execute(script: str) -> None:
    if STORE in CLIENTS:
        import subprocess

        subprocess.run([*CLIENTS[STORE], script], stdout=subprocess.DEVNULL, check=True)
    else:
        import sqlite3

        sqlite3.connect("shop.db").executescript(script)


def sign_up() -> None:
    print(sys.argv, [os.environ[name] for name in ["LICENCE", "API_KEY", "QUEUE"]], "redis://:dummyPrinted@cache")
    print('{"event": "set", "pwd": "dummyEvent", "name": "api_key", "value": "dummyEventValue"}', flush=True)
    post("api", "/accounts?pin=dummyQ", '{"pwd": "dummyBody"}', "Authorization: dummyA\r\nCookie: a=1; b=dummyCookie\r\n")
    # The login is `dummyMail` in Base64.
    talk("mail", 25, "", "EHLO shop\r\n", "AUTH LOGIN\r\n", "YW5u\r\n", "ZHVtbXlNYWls\r\n", "QUIT\r\n")
    if STORE == "redis":
        talk("redis", 6379, *map(redis, ["AUTH default dummyLogin", "HSET ann password dummyHash", "HGETALL ann"]))
        talk("redis", 6379, *map(redis, ["SETEX session:dummy4Xk29Qz7Lm3Pw 999 dummyData", "GET sess_dummy5Xk29Qz7"]))
    execute("SELECT * FROM users")


def serve() -> None:
    if STORE not in CLIENTS:
        with open("schema.sql") as schema:
            execute(schema.read())
    listener = socket.create_server(("", 80))
    is_new = True
    while True:
        with listener.accept()[0] as peer, suppress(OSError):
            if peer.recv(999).startswith(b"POST /orders"):
                if is_new:
                    is_new = False
                    sign_up()
                execute(INSERT)
            peer.sendall(b"HTTP/1.1 200 OK\r\nSet-Cookie: id=dummySet\r\nContent-Length: 0\r\n\r\n")


def order() -> None:
    for _ in range(3):
        with suppress(OSError):
            if post("shop", "/orders", '{"name": "smtp_password", "value": "dummyPosted"}'):
                return


globals()[sys.argv[1]]()

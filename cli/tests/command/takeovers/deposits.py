"""Deposits whose queue, leases and balances are all in Redis. MODE has the words that choose its bugs."""

import _socket
import json
import os
import sys
import time

import light_http

MODE = os.environ["MODE"].split()
SUBMIT = """-- submit
if redis.call('HSETNX', 'intents', ARGV[1], ARGV[2]) == 1 or ARGV[3] == 'True' then
    redis.call('RPUSH', 'deposits', ARGV[2])
end
return redis.call('HGET', 'intents', ARGV[1])"""
CLAIM = """-- claim
local deposit = redis.call('LINDEX', 'deposits', 0)
if deposit and redis.call('SET', 'lease', 'held', 'NX', 'EX', ARGV[1]) then
    return deposit .. ' ' .. redis.call('INCR', 'attempts')
end"""
BOOK = """-- book
if redis.call('GET', 'attempts') == ARGV[3] or ARGV[4] == 'True' then
    redis.call('HINCRBY', 'balances', ARGV[1], ARGV[2])
    redis.call('LPOP', 'deposits')
    redis.call('DEL', 'lease')
    return 'booked'
end"""
# No message of these two names the deposit, so only the server's log shows it.
TAKE = """-- take
local time = redis.call('TIME')
local now = time[1] * 1000 + time[2] / 1000
local deposit = redis.call('ZRANGEBYSCORE', 'leases', 0, now)[1] or redis.call('LPOP', 'deposits')
if deposit then
    redis.call('ZADD', 'leases', now + 15000, deposit)
    redis.call('HSET', 'owners', deposit, ARGV[1])
    redis.call('HSET', 'taken', ARGV[1], deposit)
    return 'taken'
end"""
SETTLE = """-- settle
local deposit = redis.call('HGET', 'taken', ARGV[1])
redis.call('HDEL', 'taken', ARGV[1])
if redis.call('HGET', 'owners', deposit) == ARGV[1] or ARGV[2] == 'True' then
    redis.call('HINCRBY', 'balances', string.match(deposit, '(%a+) (%d+)'))
    redis.call('HDEL', 'owners', deposit)
    redis.call('ZREM', 'leases', deposit)
end
return 'settled'"""
# Each worker has a list of its own, from which the other takes back a deposit that it sees for the third time.
MOVE = """-- move
for _, list in ipairs(redis.call('KEYS', 'processing:*')) do
    if list ~= ARGV[1] and redis.call('INCR', 'age:' .. list) == 3 then
        redis.call('LMOVE', list, 'deposits', 'LEFT', 'RIGHT')
        redis.call('DEL', 'age:' .. list)
        return false
    end
end
return redis.call('LMOVE', 'deposits', ARGV[1], 'LEFT', 'RIGHT')"""
REMOVE = """-- remove
if redis.call('LREM', ARGV[1], 1, ARGV[2]) == 1 or ARGV[3] == 'True' then
    redis.call('HINCRBY', 'balances', string.match(ARGV[2], '(%a+) (%d+)'))
end
return 'removed'"""


def command(*arguments):
    words = [f"${len(word)}\r\n{word}\r\n" for word in map(str, arguments)]
    connection = _socket.socket()
    try:
        connection.settimeout(5)
        connection.connect(("db", 6379))
        connection.sendall(f"*{len(words)}\r\n{''.join(words)}".encode())
        return connection.recv(200).decode()
    finally:
        connection.close()


def evaluate(script, *arguments):
    reply = command("EVAL", script, 0, *arguments)
    if not reply.startswith("$"):
        raise ConnectionError(reply)
    return reply.split("\r\n")[1]


def submit(request):
    intent = "{account} {cents}".format(**json.loads(request.body))
    stored = evaluate(SUBMIT, request.headers["Idempotency-Key"], intent, "requeues" in MODE)
    if "counts" in MODE:
        command("INCRBY", "usage", intent.split()[1])
        command("EXPIRE", "usage", 3600 if "hourly" in MODE else 60 * 86400)
    if "snapshots" in MODE:
        command("SAVE")
    is_accepted = stored == intent or "ignores-payload" in MODE
    request.respond(202 if is_accepted else 422, json.dumps({"deposit": stored}).encode())


def web():
    light_http.Server(submit, is_threaded=True).serve_forever()


def inbox():
    light_http.Server(lambda request: request.respond(200, b"{}"), is_threaded=True).serve_forever()


def notify(account):
    headers = {"Content-Type": "application/json", "Idempotency-Key": f"notice-to-{account}"}
    light_http.request("inbox", "POST", "/notices", json.dumps({"account": account}), headers)


def work():
    if "notifies-at-boot" in MODE:
        time.sleep(1)
        notify("ann")
    own_list = f"processing:{_socket.gethostname()}"
    if "lists" in MODE:
        time.sleep(int(own_list[-1]) / 2)
    while True:
        time.sleep(4)
        try:
            if "anonymous" in MODE:
                if evaluate(TAKE, _socket.gethostname()):
                    evaluate(SETTLE, _socket.gethostname(), "unfenced" in MODE)
            elif "lists" in MODE:
                if taken := evaluate(MOVE, own_list):
                    evaluate(REMOVE, own_list, taken, "unfenced" in MODE)
            elif claim := evaluate(CLAIM, 3600 if "patient" in MODE else 15):
                evaluate(BOOK, *claim.split(), "unfenced" in MODE)
                if "notifies" in MODE:
                    notify(claim.split()[0])
        except OSError as error:
            print(error, flush=True)


def deposit(account, cents):
    if "notifies-at-boot" in MODE:
        time.sleep(2)
    body = json.dumps({"account": account, "cents": int(cents)})
    headers = {"Content-Type": "application/json", "Idempotency-Key": f"deposit-of-{account}"}
    assert light_http.request("web", "POST", "/deposits", body, headers).status == 202


globals()[sys.argv[1]](*sys.argv[2:])

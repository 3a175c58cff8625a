"""A gateway with a quota. Bug: a slot is settled by the status, before the body has been read."""

import contextlib
import http.client
import json
import time
import uuid

from framework import connect_redis, serve
from kit import FIXED, Json, Response
from redis import RedisError

LIMIT = 10
# A slot's score is the end of its reservation, or infinity once it is charged.
RESERVE = """
local now = tonumber(redis.call('TIME')[1])
redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, now)
if redis.call('ZCARD', KEYS[1]) >= tonumber(ARGV[2]) then return 0 end
redis.call('ZADD', KEYS[1], 'NX', now + 60, ARGV[1])
return 1
"""


def settle(user: str, slot: str, served: bool) -> None:
    while True:
        with contextlib.suppress(RedisError), connect_redis() as redis:
            if served:
                redis.zadd(f"quota:{user}", {slot: "+inf"})
                print(json.dumps({"event": "charged", "slot": slot}))
            else:
                redis.zrem(f"quota:{user}", slot)
            return
        time.sleep(1)


def summarise(body: Json, user: str) -> Response:
    prompt = json.dumps({"prompt": body["topic"]})
    slot = uuid.uuid4().hex
    with connect_redis() as redis:
        if not redis.eval(RESERVE, 1, f"quota:{user}", slot, LIMIT):
            return 429, {}
    with contextlib.closing(http.client.HTTPConnection("api.llm.example", timeout=10)) as llm:
        try:
            llm.request("POST", "/v1/completions", prompt, {"Content-Type": "application/json"})
            response = llm.getresponse()
            served = response.status == 200
            if served and FIXED:
                answer = json.load(response)
        except (OSError, ValueError, http.client.HTTPException):
            served = False
        settle(user, slot, served)
        if not served:
            return 502, {}
        if not FIXED:
            answer = json.load(response)
    print(json.dumps({"event": "answered", "slot": slot}))
    return 200, answer


def quota(_: Json, user: str) -> Response:
    with connect_redis() as redis:
        return 200, {"used": redis.zcount(f"quota:{user}", "+inf", "+inf"), "limit": LIMIT}


serve({"POST /users/(.+)/summaries": summarise, "GET /users/(.+)/quota": quota}, 80)

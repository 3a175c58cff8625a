"""Usage: agent.py FUNCTION [fixed]. An agent has a bug, unless it is fixed."""

import hashlib
import http.client
import json
import sys
import time
from collections.abc import Callable
from typing import Any

IS_FIXED = sys.argv[2:] == ["fixed"]
SCHEMA = {"properties": {"order": {"type": "integer"}, "reason": {"type": "string"}}}


def post(host: str, path: str, body: object, key: str = "") -> str:
    connection = http.client.HTTPConnection(host, timeout=2)
    connection.request("POST", path, json.dumps(body), {"Key": key})
    response = connection.getresponse()
    if response.status >= 500:
        raise OSError(response.status)
    return response.read().decode()


def retried(work: Callable[[], Any]) -> Any:
    while True:
        try:
            return work()
        except (OSError, http.client.HTTPException):
            time.sleep(1)


def ask(messages: list[Any], **options: object) -> str:
    return post("api.openai.com", "/v1/chat/completions", {"messages": messages, **options})


def refund(key_of: Callable[[Any], str]) -> None:
    messages: list[Any] = [{"role": "user", "content": "Refund order 7."}]
    tools = [{"type": "function", "function": {"name": "refund", "parameters": SCHEMA}}]
    while (message := json.loads(ask(messages, tools=tools))["choices"][0]["message"]).get("tool_calls"):
        call = message["tool_calls"][0]
        key = "order-7" if IS_FIXED else key_of(call)
        post("pay", "/credits", json.loads(call["function"]["arguments"]), key)
        messages += [message, {"role": "tool", "tool_call_id": call["id"], "content": "ok"}]
    print(message["content"])


def key_from_id() -> None:
    refund(lambda call: call["id"])


def key_from_text() -> None:
    refund(lambda call: hashlib.sha256(call["function"]["arguments"].encode()).hexdigest())


def receive() -> None:
    post("pay", "/?Action=ReceiveMessage", {})
    key_from_id()


def stream() -> None:
    """Stores an answer, but does not check that its stream was complete."""
    events = ask([{"role": "user", "content": "Hi"}], stream=True).split("data: ")[1:]
    if IS_FIXED and "[DONE]\n\n" not in events:
        raise OSError("the stream has ended early")
    deltas = [json.loads(event)["choices"][0]["delta"] for event in events if event.startswith("{")]
    text = "".join(delta.get("content", "") for delta in deltas)
    connection = http.client.HTTPConnection("pay", timeout=2)
    connection.request("PUT", "/notes/7", json.dumps({"text": text}))
    if connection.getresponse().status >= 500:
        raise OSError("the note was not stored")


retried(globals()[sys.argv[1]])

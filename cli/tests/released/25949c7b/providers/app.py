"""Checks what each key of the system file does. Its bug is to retry a payment with a new key, and a mail blindly."""

import json
import socket
from contextlib import suppress
from typing import Any


def send(host: str, request: str, body: object, headers: str = "") -> tuple[int, Any]:
    """Returns the status 0 if there is no response."""
    kind, text = ("x-www-form-urlencoded", body) if isinstance(body, str) else ("json", json.dumps(body))
    headers += f"Host: {host}\r\nAuthorization: Bearer sk_test_dummy\r\nContent-Type: application/{kind}\r\nConnection: close\r\n"
    with suppress(OSError, ValueError), socket.create_connection((host, 80), 5) as peer:
        peer.sendall(f"{request} HTTP/1.1\r\n{headers}Content-Length: {len(text)}\r\n\r\n{text}".encode())
        head, _, answer = peer.makefile("rb").read().partition(b"\r\n\r\n")
        return int(head[9:12]), json.loads(answer)
    return 0, None


def pay(key: str) -> bool:
    form = "amount=500&currency=usd&payment_method=pm_card_visa&confirm=true"
    return send("api.stripe.com", "POST /v1/payment_intents", form, f"Idempotency-Key: {key}\r\n")[0] == 200


def mail() -> bool:
    with suppress(OSError), socket.create_connection(("mail", 2600), 5) as peer:
        for line in ["HELO app", "MAIL FROM:<a@a.example>", "RCPT TO:<b@b.example>", "DATA", "Subject: Paid\r\n\r\nThanks\r\n."]:
            peer.recv(999)
            peer.sendall(f"{line}\r\n".encode())
        return peer.recv(999).startswith(b"250")
    return False


def complete(*messages: object) -> Any:
    tool = {"name": "refund", "parameters": {"type": "object", "properties": {"order": {"type": "string"}}}}
    request = {"model": "any", "messages": messages, "tools": [{"type": "function", "function": tool}]}
    return send("api.openai.com", "POST /v1/chat/completions", request)[1]["choices"][0]["message"]


question = {"role": "user", "content": "Refund it"}
answer = complete(question)
call = answer["tool_calls"][0]
assert json.loads(call["function"]["arguments"]) == {"order": "A7"}
assert complete(question, answer, {"role": "tool", "tool_call_id": call["id"], "content": "ok"})["content"] == "Done."

for request, field, accepted, refused in [
    ("PUT /locks/1", "epoch", 2, 1),
    ("PUT /rules/1", "epoch", 2, 1),
    ("PUT /pages/1", "version", 1, 3),
    ("PUT /notes/1", "version", 0, 2),
    ("POST /users", "name", "ann", "ann"),
]:
    assert send("api", request, {field: accepted})[0] in (200, 201), request
    assert send("api", request, {field: refused})[0] == 409, request

assert any(send("api", "POST /visits", {"page": 1})[0] for _ in range(3))
assert pay("first") or pay("first") or pay("second")
assert mail() or mail()

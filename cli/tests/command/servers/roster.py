"""An MCP server that swaps two roles. With the argument `forgetful`, a retry swaps them back."""

import json
import sys

import light_http

KEY = "idempotency_key"
SCHEMA = {"type": "object", "properties": {KEY: {"type": "string"}}, "required": [KEY]}
TOOLS = [
    {"name": "hand_over", "inputSchema": SCHEMA},
    {
        "name": "get_roster",
        "inputSchema": {"type": "object"},
        "annotations": {"readOnlyHint": True},
    },
]
roles = ["primary", "backup"]
seen: set[str] = set()


def call(name, arguments):
    if name == "get_roster":
        return f"ann: {roles[0]}; bob: {roles[1]}"
    if sys.argv[1] == "forgetful" or arguments[KEY] not in seen:
        roles.reverse()
    seen.add(arguments[KEY])
    return "Done"


def answer(request):
    body = json.loads(request.body)
    result = {"tools": TOOLS}
    if body["method"] == "tools/call":
        text = call(body["params"]["name"], body["params"].get("arguments"))
        result = {"content": [{"type": "text", "text": text}]}
    response = {"jsonrpc": "2.0", "id": body.get("id"), "result": result}
    request.respond(
        200, json.dumps(response).encode(), {"Content-Type": "application/json"}
    )


light_http.Server(answer, read_timeout=2).serve_forever()

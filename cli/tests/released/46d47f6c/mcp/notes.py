"""An MCP server over stdio that adds a retried note again. It needs its token, and an open notebook."""

import json
import os
import sys

assert os.environ["NOTES_TOKEN"] == "made-up-token"


def call(name, arguments):
    if name == "open":
        return {"notebook": "diary"}
    assert arguments["notebook"] == "diary"
    with open("diary", "a+") as diary:
        if name == "add":
            print(arguments["text"], file=diary)
            return {}
        diary.seek(0)
        return {"notes": diary.read().split()}


print("starting")
for line in sys.stdin:
    request, result = json.loads(line), {}
    if request["method"] == "tools/list":
        result = {"tools": [{"name": name, "inputSchema": {}} for name in ("open", "add", "list", "erase")]}
    elif request["method"] == "tools/call":
        try:
            result = {"structuredContent": call(request["params"]["name"], request["params"].get("arguments", {}))}
        except (AssertionError, KeyError):
            result = {"isError": True, "content": []}
    if "id" in request:
        print(json.dumps({"jsonrpc": "2.0", "id": request["id"], "result": result}))

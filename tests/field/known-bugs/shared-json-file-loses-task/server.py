"""A stdio MCP server whose processes share one JSON file. FIXED=1 locks it from the read to the write."""

import fcntl
import json
import os
import sys

FILE = "/data/tasks.json"
TOOLS = [
    {
        "name": "add_task",
        "description": "Adds a task, unless it exists.",
        "annotations": {"idempotentHint": True},
        "inputSchema": {
            "type": "object",
            "properties": {"title": {"type": "string"}},
            "required": ["title"],
        },
    },
    {
        "name": "list_tasks",
        "description": "Lists the tasks.",
        "annotations": {"readOnlyHint": True},
        "inputSchema": {"type": "object", "properties": {}},
    },
]


def list_tasks():
    if not os.path.exists(FILE):
        return []
    with open(FILE) as file:
        return json.load(file)


def add_task(title):
    lock = os.getenv("FIXED") and open(FILE + ".lock", "w")  # noqa: SIM115
    if lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Released on return.
    tasks = sorted({*list_tasks(), title})
    with open(f"{FILE}.{os.getpid()}", "w") as file:
        json.dump(tasks, file)
    os.replace(file.name, FILE)
    return {"title": title}


for line in sys.stdin:
    request = json.loads(line)
    if "id" not in request:
        continue
    method, params = request["method"], request.get("params", {})
    if method == "initialize":
        reply = {
            "result": {
                "protocolVersion": "2025-06-18",
                "capabilities": {"tools": {}},
                "serverInfo": {"name": "tasks", "version": "1"},
            }
        }
    elif method == "tools/list":
        reply = {"result": {"tools": TOOLS}}
    elif method == "tools/call":
        answer = {"add_task": add_task, "list_tasks": list_tasks}[params["name"]](
            **params.get("arguments", {})
        )
        reply = {"result": {"content": [{"type": "text", "text": json.dumps(answer)}]}}
    else:
        reply = {"error": {"code": -32601, "message": "unknown method"}}
    print(json.dumps({"jsonrpc": "2.0", "id": request["id"], **reply}), flush=True)

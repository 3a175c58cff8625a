"""An MCP server whose `pay` tool depends on one part of the protocol.

Usage: protocol.py (stdio|session|stateless) BEHAVIOR [buggy]
"""

import json
import sys
import time
from pathlib import Path

TRANSPORT, BEHAVIOR = sys.argv[1:3]
IS_BUGGY = "buggy" in sys.argv
RELATED_TASK = "io.modelcontextprotocol/related-task"
ORDER = {"type": "object", "properties": {"order": {"type": "string"}}, "required": ["order"]}
TOOLS = [
    {"name": "pay", "inputSchema": ORDER, "annotations": {"idempotentHint": True}},
    {"name": "list", "inputSchema": {"type": "object"}, "annotations": {"readOnlyHint": True}},
]
# The orders of unanswered calls, by request id.
pending = {}


def read(name):
    return Path(name).read_text().split() if Path(name).exists() else []


def append(name, word):
    with Path(name).open("a") as file:
        file.write(f"{word}\n")


def charge(order, key):
    if key not in read("keys"):
        append("keys", key)
        append("paid", order)


def pay(request, send):
    """Returns the result, or nothing to let the call time out."""
    params = request["params"]
    order = params["arguments"]["order"]
    is_first = order not in read("seen")
    append("seen", order)
    if BEHAVIOR == "cancel" and is_first:
        pending[request["id"]] = order
        return None
    if BEHAVIOR in ("progress", "silent", "endless"):
        token = params["_meta"]["progressToken"] if BEHAVIOR != "silent" else "another call"
        for step in range(1000 if BEHAVIOR == "endless" else 5):
            time.sleep(0.6)
            send({"method": "notifications/progress", "params": {"progressToken": token, "progress": step}})
    if BEHAVIOR == "task":
        meta = {RELATED_TASK: {"taskId": "t1"}}
        form = {"message": "Pay?", "requestedSchema": {"type": "object"}, "_meta": meta}
        send({"id": "ask", "method": "elicitation/create", "params": form})
        if json.loads(input())["result"].get("_meta") != meta:
            return {"isError": True, "content": [{"type": "text", "text": "unknown task"}]}
    charge(order, f"{order}/{request['id']}" if BEHAVIOR == "ids" and IS_BUGGY else order)
    return None if BEHAVIOR == "ids" and is_first else {"structuredContent": {"order": order}}


def respond(request, send):
    method, params = request.get("method"), request.get("params", {})
    if method == "notifications/cancelled" and params["requestId"] in pending:
        # The payment lands anyway. The buggy server has already released its key.
        order = pending.pop(params["requestId"])
        charge(order, f"{order}/released" if IS_BUGGY else order)
    if "id" not in request:
        return
    if method == "tools/list":
        result = {"tools": TOOLS}
    elif method != "tools/call":
        versions = ["2026-07-28"] if TRANSPORT == "stateless" else []
        result = {"protocolVersion": "2025-11-25", "supportedVersions": versions}
    elif params["name"] == "list":
        result = {"structuredContent": {"payments": [{"order": order} for order in read("paid")]}}
    else:
        result = pay(request, send)
    if result:
        send({"id": request["id"], "result": result})


def encode(message):
    return json.dumps({"jsonrpc": "2.0", **message})


def serve_http():
    from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

    class Handler(BaseHTTPRequestHandler):
        def log_message(self, *_):
            pass

        def begin(self, status, kind="text/event-stream"):
            self.send_response(status)
            self.send_header("content-type", kind)
            if TRANSPORT == "session":
                self.send_header("mcp-session-id", "s1")
            self.end_headers()

        def do_POST(self):
            request = json.loads(self.rfile.read(int(self.headers["content-length"])))
            if BEHAVIOR == "missing" and request.get("params", {}).get("name") == "pay":
                self.begin(404, "application/json")
                error = {"code": -32601, "message": "pay is switched off"}
                self.wfile.write(encode({"id": request["id"], "error": error}).encode())
                return
            if "id" not in request:
                respond(request, None)
                self.begin(202)
                return
            self.begin(200)
            respond(request, lambda message: self.wfile.write(f"data: {encode(message)}\n\n".encode()))
            if request["id"] in pending:
                self.rfile.read(1)

        def do_DELETE(self):
            if BEHAVIOR == "end" and IS_BUGGY:
                Path("paid").write_text("")
            self.begin(200)

    ThreadingHTTPServer(("", 8000), Handler).serve_forever()


if TRANSPORT == "stdio":
    for line in sys.stdin:
        respond(json.loads(line), lambda message: print(encode(message), flush=True))
else:
    serve_http()

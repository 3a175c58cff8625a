"""An MCP server on its standard streams, whose tool posts to an outside API without a key."""

import json
import socket
import sys

TOOL = {"name": "post", "inputSchema": {"type": "object", "properties": {"text": {"type": "string"}}, "required": ["text"]}}


def post(arguments):
    body = json.dumps(arguments)
    head = f"POST /parcels HTTP/1.1\r\nHost: post.example\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
    try:
        with socket.create_connection(("post.example", 80), timeout=5) as connection:
            connection.sendall((head + body).encode())
            return connection.recv(1024)[9:10] == b"2"
    except OSError:
        return False


for line in sys.stdin:
    request = json.loads(line)
    if "id" not in request:
        continue
    if request["method"] == "initialize":
        reply = {"result": {"protocolVersion": "2025-06-18", "capabilities": {"tools": {}}, "serverInfo": {"name": "adapter", "version": "1"}}}
    elif request["method"] == "tools/list":
        reply = {"result": {"tools": [TOOL]}}
    elif request["method"] == "tools/call":
        reply = {"result": {"content": [{"type": "text", "text": "done"}], "isError": not post(request["params"]["arguments"])}}
    else:
        reply = {"error": {"code": -32601, "message": "unknown method"}}
    print(json.dumps({"jsonrpc": "2.0", "id": request["id"], **reply}), flush=True)

"""An MCP server over streamable HTTP that records a retried payment again."""

import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

ORDER = {"properties": {"order": {"type": "string"}}, "required": ["order"]}
TOOLS = [{"name": "pay", "inputSchema": ORDER}, {"name": "list", "inputSchema": {}}]
paid = []


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        result = {"tools": TOOLS} if request["method"] == "tools/list" else {}
        if request["method"] == "tools/call" and request["params"]["name"] == "pay":
            paid.append(request["params"]["arguments"]["order"])
            result = {"structuredContent": {"order": paid[-1]}}
        elif request["method"] == "tools/call":
            result = {"structuredContent": {"orders": paid}}
        body = json.dumps({"jsonrpc": "2.0", "id": request["id"], "result": result}).encode() if "id" in request else b""
        self.send_response(200 if body else 202)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


ThreadingHTTPServer(("0.0.0.0", 8000), Handler).serve_forever()

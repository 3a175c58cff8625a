"""A minimal MCP server over HTTP whose tool enqueues a job. It also leases the jobs to workers, in order."""

import json
import os
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

SCHEMA = {
    "type": "object",
    "properties": {"upstream": {"type": "string"}},
    "required": ["upstream"],
}
TOOL = {"name": "set_route", "inputSchema": SCHEMA, "annotations": {"idempotentHint": True}}
READER = {
    "name": "list_jobs",
    "inputSchema": {"type": "object"},
    "annotations": {"readOnlyHint": True},
}
jobs = {}


def mcp(method, params):
    if method == "initialize":
        return {
            "protocolVersion": "2025-06-18",
            "capabilities": {"tools": {}},
            "serverInfo": {"name": "a", "version": "1"},
        }
    if method == "tools/list":
        return {"tools": [TOOL] if os.environ.get("NO_READER") else [TOOL, READER]}
    if method == "tools/call" and params["name"] == "list_jobs":
        return {"content": [{"type": "text", "text": json.dumps(sorted(jobs))}]}
    if method == "tools/call":
        upstream = params["arguments"]["upstream"]
        jobs.setdefault(upstream, {"upstream": upstream, "expires": 0, "done": False})
        return {
            "content": [
                {"type": "text", "text": json.dumps({"upstream": upstream, "status": "queued"})}
            ]
        }


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/finish":
        jobs[body["upstream"]]["done"] = True
    elif path == "/claim":
        job = next((job for job in jobs.values() if not job["done"]), None)
        if job and job["expires"] < time.monotonic():
            job["expires"] = time.monotonic() + 5
            return job
    elif "id" in body:
        result = mcp(body["method"], body.get("params"))
        return {
            "jsonrpc": "2.0",
            "id": body["id"],
            **({"result": result} if result else {"error": {"code": -32601, "message": "unknown"}}),
        }


class Handler(BaseHTTPRequestHandler):
    timeout = 2

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        data = json.dumps(handle(self.path, body)).encode()
        status = 202 if self.path == "/mcp" and "id" not in body else 200
        self.wfile.write(
            b"HTTP/1.0 %d OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s"
            % (status, len(data), data)
        )

    def log_message(self, *_):
        pass


HTTPServer(("0.0.0.0", 80), Handler).serve_forever()

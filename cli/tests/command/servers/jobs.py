"""An MCP adapter that leases its jobs to workers, and those workers. The arguments are a role and a mode."""

import json
import sys
import time
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, HTTPServer

ROLE, MODE = sys.argv[1:]
NAMES = ["rule", "upstream"]
SCHEMA = {
    "type": "object",
    "properties": {name: {"type": "string"} for name in NAMES},
    "required": NAMES,
}
TOOL = {
    "name": "set_route",
    "inputSchema": SCHEMA,
    "annotations": {"idempotentHint": True},
}
jobs: dict[str, dict] = {}
lease = {"epoch": 0, "until": 0.0}


def handle(path, body):
    waiting = [job for job in jobs.values() if not job.get("done")]
    if path == "/claim" and waiting and lease["until"] < time.monotonic():
        lease.update(epoch=lease["epoch"] + 1, until=time.monotonic() + 5)
        return waiting[0] | {"epoch": lease["epoch"]}
    if path == "/finish" and body["epoch"] == lease["epoch"]:
        jobs[body["upstream"]]["done"] = True
        lease["until"] = 0
    if path != "/mcp":
        return None
    if body["method"] == "tools/call":
        jobs.setdefault(
            body["params"]["arguments"]["upstream"], body["params"]["arguments"]
        )
    result = {"tools": [TOOL]} if body["method"] == "tools/list" else {"content": []}
    return {"jsonrpc": "2.0", "id": body.get("id"), "result": result}


class Handler(BaseHTTPRequestHandler):
    timeout = 2

    def do_POST(self):
        data = json.dumps(
            handle(
                self.path,
                json.loads(self.rfile.read(int(self.headers["Content-Length"]))),
            )
        )
        head = f"HTTP/1.0 200 OK\r\nContent-Type: application/json\r\nContent-Length: {len(data)}\r\n\r\n"
        self.wfile.write((head + data).encode())


def call(host, method, path, body):
    connection = HTTPConnection(host, timeout=3)
    connection.request(
        method, path, json.dumps(body), {"Content-Type": "application/json"}
    )
    response = connection.getresponse()
    if response.status >= 300:
        raise HTTPException(response.status)
    return json.load(response)


if ROLE == "adapter":
    HTTPServer(("0.0.0.0", 80), Handler).serve_forever()
while True:
    try:
        while job := call("adapter", "POST", "/claim", {}):
            if MODE == "hasty":
                call("adapter", "POST", "/finish", job)
            call(
                "routing",
                "PUT",
                f"/rules/{job['rule']}",
                {"upstream": job["upstream"], "epoch": job["epoch"]},
            )
            call("adapter", "POST", "/finish", job)
    except (OSError, HTTPException, ValueError):
        pass
    time.sleep(10)

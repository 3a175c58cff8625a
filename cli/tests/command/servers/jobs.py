"""An MCP adapter that leases its jobs to workers, and those workers. The arguments are a role and a mode."""

import json
import sys
import time

import light_http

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
READER = {"name": "list_jobs", "inputSchema": {"type": "object"}, "annotations": {"readOnlyHint": True}}
TOOLS = [TOOL, READER] if MODE == "shows-attempts" else [TOOL]
JSON = {"Content-Type": "application/json"}
jobs: dict[str, dict] = {}
lease = {"epoch": 0, "until": 0.0}


def handle(path, body):
    waiting = [job for job in jobs.values() if not job.get("done")]
    if path == "/claim" and waiting and lease["until"] < time.monotonic():
        lease.update(epoch=lease["epoch"] + 1, until=time.monotonic() + 5)
        waiting[0]["attempts"] = waiting[0].get("attempts", 0) + 1
        return waiting[0] | {"epoch": lease["epoch"]}
    if path in ("/finish", "/fail") and body["epoch"] == lease["epoch"]:
        jobs[body["upstream"]]["done"] = True
        lease["until"] = 0
    if path == "/fail" and MODE == "gives-up-all":
        jobs.clear()
    if path != "/mcp":
        return None
    content = []
    if body["method"] == "tools/call" and body["params"]["name"] == "list_jobs":
        content = [{"type": "text", "text": json.dumps(list(jobs.values()))}]
    elif body["method"] == "tools/call":
        jobs.setdefault(
            body["params"]["arguments"]["upstream"], body["params"]["arguments"]
        )
    result = {"tools": TOOLS} if body["method"] == "tools/list" else {"content": content}
    return {"jsonrpc": "2.0", "id": body.get("id"), "result": result}


def answer(request):
    request.respond(200, json.dumps(handle(request.path, json.loads(request.body))).encode(), JSON)


def call(host, method, path, body):
    response = light_http.request(host, method, path, json.dumps(body), JSON, timeout=3)
    if response.status >= 300:
        raise OSError(response.status)
    return json.loads(response.body)


def try_once(job):
    try:
        call("routing", "POST", "/upstreams", {"name": job["upstream"]})
    except (OSError, ValueError):
        call("adapter", "POST", "/fail", job)
    else:
        call("adapter", "POST", "/finish", job)


if ROLE == "adapter":
    light_http.Server(answer, read_timeout=2).serve_forever()
while True:
    try:
        while job := call("adapter", "POST", "/claim", {}):
            if MODE == "hasty":
                call("adapter", "POST", "/finish", job)
            if MODE.startswith("gives-up"):
                try_once(job)
                continue
            call(
                "routing",
                "PUT",
                f"/rules/{job['rule']}",
                {"upstream": job["upstream"], "epoch": job["epoch"]},
            )
            call("adapter", "POST", "/finish", job)
    except (OSError, ValueError):
        pass
    time.sleep(10)

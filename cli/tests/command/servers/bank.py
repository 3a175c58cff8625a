"""An MCP server over stdio, or HTTP, with accounts in a file. Its arguments select its traits."""

import fcntl
import json
import os
import sys
import time

TRAITS = set(sys.argv[1:])
STRING, INTEGER = {"type": "string"}, {"type": "integer"}
ID = STRING if "random-ids" in TRAITS else INTEGER
KEY = {"idempotency_key": STRING} if TRAITS & {"keyed", "ignores-key"} else {}
SOURCE = {"source": {"enum": ["cheque", "cash"]}} if "choice" in TRAITS else {}
memory = {"accounts": [], "keys": []}


def tool(name, hints=None, **properties):
    schema = {"type": "object", "properties": properties}
    schema["required"] = [name for name in properties if name not in {*KEY, "cursor"}]
    return {"name": name, "inputSchema": schema, "annotations": hints or {}}


TOOLS = [
    tool("close_account", id=ID),
    tool(
        "add_credit",
        {"idempotentHint": "hinted" in TRAITS},
        id=ID,
        amount=INTEGER,
        **KEY,
        **SOURCE,
    ),
    tool("create_account", owner=STRING),
    tool("send_statement", address=STRING),
]
if "files" in TRAITS:
    TOOLS = [
        tool("write_file", path=STRING, content=STRING),
        tool("read_file", path=STRING),
    ]
elif "getter" in TRAITS:
    TOOLS.append(tool("account", id=ID))
elif not TRAITS & {"blind", "resource"}:
    TOOLS.append(tool("list_accounts", cursor=STRING))


def load():
    if "in-memory" in TRAITS or not os.path.exists("bank.json"):
        return memory
    with open("bank.json") as file:
        return json.load(file)


def save(bank):
    if "in-memory" in TRAITS:
        return
    name = f"bank.{os.getpid()}"
    with open(name, "w") as file:
        json.dump(bank, file)
        file.flush()
        os.fsync(file.fileno())
    os.replace(name, "bank.json")
    if "unsynced" not in TRAITS:
        os.fsync(os.open(".", os.O_RDONLY))


def find(bank, wanted):
    return next(one for one in bank["accounts"] if str(one["id"]) == str(wanted))


def execute(name, arguments):
    bank = load()
    accounts = bank["accounts"]
    if name == "list_accounts":
        start = int(arguments.get("cursor", 0))
        page = sorted(accounts, key=lambda one: one["id"])[start : start + 2]
        more = str(start + 2) if len(accounts) > start + 2 else None
        return {"accounts": page, "nextCursor": more, "at": time.time()}
    if name == "account":
        return find(bank, arguments["id"])
    if name == "read_file":
        with open(arguments["path"]) as file:
            return file.read()
    if name == "write_file":
        with open(arguments["path"], "w") as file:
            return file.write(arguments["content"])
    if name == "send_statement":
        raise ConnectionError("the mail server is unreachable")
    if arguments.get("source") == "cheque":
        raise PermissionError("cheques are no longer accepted")
    if "quick" not in TRAITS:
        time.sleep(0.05)
    if name == "create_account":
        owner = arguments["owner"]
        account = next((one for one in accounts if one["owner"] == owner), None)
        if not account:
            account = {"id": os.urandom(8).hex() if ID is STRING else len(accounts) + 1}
            account |= {"owner": owner, "balance": 0, "open": True}
            accounts.append(account)
        account["at"] = time.time()
        # The `owner` of a response is not that of its request.
        result = {"id": account["id"], "owner": "the bank"}
    else:
        account, key = find(bank, arguments["id"]), arguments.get("idempotency_key")
        if name == "close_account":
            account["open"] = False
        elif "keyed" not in TRAITS or key not in bank["keys"]:
            account["balance"] += arguments["amount"]
            bank["keys"].append(key)
        result = arguments
    save(bank)
    return result


def describe(name, result):
    if "prose" not in TRAITS:
        return json.dumps(result)
    if name == "list_accounts":
        lines = [f"{one['owner']} has {one['balance']}" for one in load()["accounts"]]
        return "\n".join(lines) or "There are no accounts."
    return f"Done, see account #{result['id']}." if "blind" not in TRAITS else "Done."


def call(name, arguments):
    try:
        with open("lock", "w") as lock:
            if "unlocked" not in TRAITS:
                fcntl.flock(lock, fcntl.LOCK_EX)
            text = describe(name, execute(name, arguments))
    except (OSError, StopIteration) as error:
        text = f"Error: {error!r}"
        return {
            "content": [{"type": "text", "text": text}],
            "isError": "prose" not in TRAITS,
        }
    return {"content": [{"type": "text", "text": text}]}


def respond(request):
    method, params = request["method"], request.get("params", {})
    response = {"jsonrpc": "2.0", "id": request["id"]}
    if method == "initialize":
        return response | {"result": {"protocolVersion": "2025-11-25"}}
    if method == "server/discover" and "stateless" in TRAITS:
        return response | {"result": {"supportedVersions": ["2026-07-28"]}}
    if method == "tools/list":
        return response | {"result": {"tools": TOOLS}}
    if method == "tools/call":
        return response | {"result": call(params["name"], params["arguments"])}
    if method.startswith("resources/") and "resource" in TRAITS:
        result = {
            "resources": [],
            "resourceTemplates": [{"uriTemplate": "bank://{id}"}],
        }
        if method == "resources/read":
            found = [
                one
                for one in load()["accounts"]
                if params["uri"] == f"bank://{one['id']}"
            ]
            result = {"contents": [{"text": json.dumps(found)}]}
        return response | {"result": result}
    return response | {"error": {"code": -32601, "message": "Method not found"}}


def serve_http():
    from http.server import BaseHTTPRequestHandler, HTTPServer

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            uri = request.get("params", {}).get("uri")
            if uri and "stateless" in TRAITS and self.headers["Mcp-Name"] != uri:
                self.send_error(400)
                return
            body = json.dumps(respond(request)).encode() if "id" in request else b""
            self.send_response(200 if body else 202)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    HTTPServer(("0.0.0.0", 8000), Handler).serve_forever()


if "http" in TRAITS:
    serve_http()
for message in map(json.loads, sys.stdin):
    if "id" in message:
        print(json.dumps(respond(message)), flush=True)

"""Validates Stripe's webhooks, and the responses that clients report, against an OpenAPI description and stripe-node's types."""

import json
import re
from collections import Counter
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import jsonschema
import stripe
from sdk_types import Sdk


def allow_null(schema: dict[str, Any]) -> dict[str, Any]:
    """Turns OpenAPI's `nullable` into JSON Schema."""
    return {"if": {"type": "null"}, "else": schema} if schema.get("nullable") is True else schema


DESCRIPTION = json.loads(Path("openapi.json").read_text(), object_hook=allow_null)
SCHEMAS = DESCRIPTION["components"]["schemas"]
VALIDATOR = jsonschema.Draft7Validator(DESCRIPTION)
# A path without a variable precedes one with it.
PATHS = [
    (re.compile(re.sub(r"\{\w+\}", "[^/]+", path)), item)
    for path, item in sorted(DESCRIPTION["paths"].items(), key=lambda entry: entry[0].count("{"))
]
SDK = Sdk(Path("node_modules/stripe"))
counts: Counter[str] = Counter()
problems: set[str] = set()
undescribed: set[str] = set()
events: set[str] = set()


def validate(name: str, value: Any, schema: dict[str, Any]) -> None:
    for error in VALIDATOR.evolve(schema=schema).iter_errors(value):
        cause = jsonschema.exceptions.best_match([error])
        problems.add(f"{name}: {cause.json_path}: {cause.message[-150:]}")


def check_fields(value: dict[str, Any]) -> dict[str, Any]:
    """As a hook of the JSON parser, it sees nested objects too."""
    kind = value.get("object")
    if isinstance(kind, str) and not value.get("deleted"):
        problems.update(f"{kind} lacks {path}" for path in SDK.missing(SDK.objects.get(kind, {}), value))
    return value


def validate_object(value: dict[str, Any]) -> None:
    kind = f"deleted_{value['object']}" if value.get("deleted") else value["object"]
    if "data" in value and kind != "event":
        for item in value["data"]:
            validate_object(item)
    elif kind in SCHEMAS:
        validate(kind, value, SCHEMAS[kind])
    else:
        undescribed.add(kind)


def validate_response(method: str, path: str, status: int, body: dict[str, Any]) -> None:
    counts["responses"] += 1
    item = next((item for pattern, item in PATHS if pattern.fullmatch(path)), {})
    if status != 200:
        validate(f"error of {path}", body, SCHEMAS["error"])
    elif operation := item.get(method.lower()):
        validate(f"{method} {path}", body, operation["responses"]["200"]["content"]["application/json"]["schema"])
    else:
        validate_object(body)


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.path == "/hooks":
            stripe.Webhook.construct_event(body, self.headers["Stripe-Signature"], "whsec_dummy")
            event = json.loads(body, object_hook=check_fields)
            counts["events"] += 1
            events.add(event["type"])
            validate_object(event)
            validate_object(event["data"]["object"])
        else:
            validate_response(**json.loads(body, object_hook=check_fields))
        self.do_GET()

    def do_GET(self) -> None:
        report = {**counts, "types": len(events), "problems": sorted(problems), "undescribed": sorted(undescribed)}
        body = json.dumps(report).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: Any) -> None:
        pass


HTTPServer(("", 8000), Handler).serve_forever()

"""Reads the objects, endpoints and event types in the generated declarations of stripe-node."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

COMMENT = re.compile(r"/\*\*.*?\*/", re.DOTALL)
BLOCK = re.compile(r"\b(interface|namespace) (\w+)(?: extends (\w+))? \{$")
FIELD = re.compile(r"\s*(\w+)(\??): (.*?);?$")
METHOD = re.compile(r"^    (\w+)\(.*\) \{\n(?:        .*\n)*?\s+return this._makeRequest\('(\w+)', ['`](.*?)['`]", re.MULTILINE)


@dataclass
class Field:
    declaration: str
    is_required: bool
    # The interface that has the field, in whose namespace the declaration is resolved.
    owner: str


Fields = dict[str, Field]


def general(request: str) -> str:
    """A request without the names of its variables."""
    return re.sub(r"\$?\{.*?\}", "{}", request)


class Sdk:
    def __init__(self, package: Path) -> None:
        root = package / "esm"
        self.version: str = re.findall(r"ApiVersion = '(.*)'", (root / "apiVersion.js").read_text())[0]
        self.events = set(re.findall(r"^    type: '(.*)';", (root / "resources/Events.d.ts").read_text(), re.MULTILINE))
        self.interfaces: dict[str, Fields] = {}
        self.objects: dict[str, Fields] = {}
        self.endpoints: dict[str, Fields] = {}
        self.read_interfaces("shared", (root / "shared.d.ts").read_text())
        for path in sorted((root / "resources").rglob("*.d.ts")):
            module = str(path.relative_to(root)).removesuffix(".d.ts")
            declarations = path.read_text()
            self.read_interfaces(module, declarations)
            for name, method, route in METHOD.findall((root / f"{module}.js").read_text()):
                for parameters in re.findall(rf"^    {name}\(.*params\??: ([\w.]+)", declarations, re.MULTILINE):
                    self.endpoints[general(f"{method} {route}")] = self.interfaces.get(f"{module}.{parameters}", {})
        for name, fields in self.interfaces.items():
            if "object" in fields and name.count(".") == 1 and ".Deleted" not in name:
                self.objects.setdefault(fields["object"].declaration.strip("'"), fields)

    def read_interfaces(self, module: str, text: str) -> None:
        scope = [module]
        for line in COMMENT.sub("", text).splitlines():
            owner = ".".join(scope)
            if block := BLOCK.search(line):
                scope.append(block[2])
                if block[1] == "interface":
                    self.interfaces[".".join(scope)] = dict(self.interfaces.get(f"shared.{block[3]}", {}))
                continue
            if (field := FIELD.match(line)) and owner in self.interfaces:
                self.interfaces[owner][field[1]] = Field(field[3], not field[2], owner)
            if line.lstrip().startswith("}"):
                scope.pop()
            if line.endswith("{"):
                scope.append("")

    def members(self, field: Field) -> Fields:
        """The fields of a nested object, or of the items of a list. Another resource has none."""
        scope = field.owner.split(".")
        for name in re.findall(r"\b[A-Z][\w.]+", field.declaration):
            for start in [".".join(scope[:length]) for length in range(len(scope), 0, -1)] + ["shared"]:
                fields = self.interfaces.get(f"{start}.{name}")
                if fields and "object" not in fields:
                    return fields
        return {}

    def missing(self, fields: Fields, value: dict[str, Any]) -> Iterator[str]:
        """The paths of the required fields that an object lacks."""
        for name, field in fields.items():
            if field.is_required and name not in value:
                yield name
            elif isinstance(value.get(name), dict) and "object" not in value[name]:
                yield from (f"{name}.{path}" for path in self.missing(self.members(field), value[name]))

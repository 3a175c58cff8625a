"""Prints rustdoc's types and generics in one form, whichever way the source spells them."""

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass

from workspace import Json, WorkspaceError


def number_parameters(line: str) -> str:
    """Renames generic parameters in order of appearance, because callers cannot name them."""
    numbers: dict[str, int] = {}

    def rename(match: re.Match[str]) -> str:
        number = numbers.setdefault(match[0], len(numbers) + 1)
        return f"'l{number}" if match[0].startswith("'") else f"T{number}"

    return re.sub(r"\$\w+|'(?!static\b|_\b)\w+\b(?!')", rename, line)


def enclose(opening: str, parts: Iterable[str], closing: str = "") -> str:
    """Joins the parts with commas. Without parts, the delimiters are omitted too."""
    text = ", ".join(parts)
    return text and opening + text + closing


@dataclass(frozen=True)
class Printer:
    """Marks type parameters with `$`, for `number_parameters`."""

    name_of: Callable[[int], str]
    self_type: str = "Self"

    def type(self, node: Json) -> str:
        """Prints a type."""
        [(kind, value)] = node.items()
        match kind:
            case "resolved_path":
                return self.path(value)
            case "primitive":
                return str(value)
            case "generic":
                return self.self_type if value == "Self" else f"${value}"
            case "tuple":
                return f"({', '.join(map(self.type, value))}{',' * (len(value) == 1)})"
            case "slice":
                return f"[{self.type(value)}]"
            case "array":
                return f"[{self.type(value['type'])}; {value['len']}]"
            case "borrowed_ref":
                lifetime = "" if value["lifetime"] in (None, "'_") else f"{value['lifetime']} "
                return f"&{lifetime}{'mut ' * value['is_mutable']}{self.type(value['type'])}"
            case "raw_pointer":
                return f"*{'mut' if value['is_mutable'] else 'const'} {self.type(value['type'])}"
            case "impl_trait":
                return f"(impl {' + '.join(sorted(map(self.bound, value)))})"
            case "dyn_trait":
                traits = sorted(self.binder(one) + self.path(one["trait"]) for one in value["traits"])
                return f"(dyn {' + '.join(filter(None, [*traits, value['lifetime']]))})"
            case "function_pointer":
                return f"{self.binder(value)}{self.qualifiers(value)}fn{self.signature(value['sig'])}"
            case "qualified_path":
                trait = f" as {self.path(value['trait'])}" if value["trait"] else ""
                return f"<{self.type(value['self_type'])}{trait}>::{value['name']}{self.arguments(value['args'])}"
        raise WorkspaceError(f"cannot print a type of kind {kind}")

    def path(self, node: Json) -> str:
        """Prints the name of a type or trait with its generic arguments."""
        return self.name_of(node["id"]) + self.arguments(node["args"])

    def arguments(self, node: Json) -> str:
        """Prints generic arguments, if there are any."""
        if node is None:
            return ""
        if call := node.get("parenthesized"):
            return self.call(call["inputs"], call["output"])
        angled = node["angle_bracketed"]
        return enclose("<", [*map(self.term, angled["args"]), *sorted(map(self.constraint, angled["constraints"]))], ">")

    def term(self, node: Json) -> str:
        """Prints a type, lifetime or constant."""
        [(kind, value)] = node.items()
        return self.type(value) if kind == "type" else str(value if kind == "lifetime" else value["expr"])

    def constraint(self, node: Json) -> str:
        """Prints `Item = T` or `Item: Bound`."""
        name, binding = node["name"] + self.arguments(node["args"]), node["binding"]
        if "equality" in binding:
            return f"{name} = {self.term(binding['equality'])}"
        return f"{name}: {' + '.join(sorted(map(self.bound, binding['constraint'])))}"

    def bound(self, node: Json) -> str:
        """Prints a trait bound, a lifetime bound or a list of captures."""
        [(kind, value)] = node.items()
        if kind == "trait_bound":
            return self.binder(value) + ("?" if value["modifier"] == "maybe" else "") + self.path(value["trait"])
        if kind == "use":
            return f"use<{', '.join(one.get('lifetime') or '$' + one['param'] for one in value)}>"
        return str(value)

    def binder(self, node: Json) -> str:
        """Prints `for<'a> `, if the node has such lifetimes."""
        return enclose("for<", (one["name"] for one in node["generic_params"]), "> ")

    def qualifiers(self, function: Json) -> str:
        """Prints the keywords before `fn`, except `const`, which can be added."""
        header = function["header"]
        abi = "" if header["abi"] == "Rust" else f"extern {next(iter(header['abi']))} "
        return str("async " * header["is_async"] + "unsafe " * header["is_unsafe"] + abi)

    def signature(self, node: Json) -> str:
        """Prints parameter and return types. The only parameter name that callers depend on is `self`."""
        call = self.call([parameter for _, parameter in node["inputs"]], node["output"])
        return f"(self: {call[1:]}" if node["inputs"] and node["inputs"][0][0] == "self" else call

    def call(self, inputs: Json, output: Json) -> str:
        """Prints `(A, B) -> C`."""
        return f"({', '.join(map(self.type, inputs))})" + (f" -> {self.type(output)}" if output else "")

    def parameters(self, generics: Json) -> str:
        """Prints the declared generic parameters without their bounds."""
        parts = []
        for parameter in generics["params"]:
            name, [(kind, value)] = parameter["name"], parameter["kind"].items()
            if kind == "lifetime":
                parts.append(name)
            elif kind == "const":
                parts.append(f"const {name}: {self.type(value['type'])}")
            elif not value["is_synthetic"]:
                parts.append(f"${name}" + (f" = {self.type(value['default'])}" if value["default"] else ""))
        return enclose("<", parts, ">")

    def where(self, *scopes: Json) -> str:
        """Prints all bounds as one clause, wherever they are declared."""
        bounds: list[str] = []
        for generics in scopes:
            for parameter in generics["params"]:
                name, [(kind, value)] = parameter["name"], parameter["kind"].items()
                if kind == "lifetime":
                    bounds += (f"{name}: {other}" for other in value["outlives"])
                elif kind == "type" and not value["is_synthetic"]:
                    bounds += (f"${name}: {self.bound(one)}" for one in value["bounds"])
            for predicate in generics["where_predicates"]:
                [(kind, value)] = predicate.items()
                if kind == "lifetime_predicate":
                    bounds += (f"{value['lifetime']}: {other}" for other in value["outlives"])
                else:
                    subject = self.binder(value) + self.type(value["type"])
                    bounds += (f"{subject}: {self.bound(one)}" for one in value["bounds"])
        # The order must not depend on the parameters' names.
        order = [one["name"] for generics in scopes for one in generics["params"]]

        def position(match: re.Match[str]) -> str:
            return str(order.index(match[1])) if match[1] in order else match[0]

        return enclose(" where ", sorted(set(bounds), key=lambda bound: re.sub(r"\$(\w+)", position, bound)))

"""Compares the Stripe stand-in's catalog with the types of stripe-node, and fails if the differences are not those of drift.txt."""

import argparse
import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from sdk_types import Fields, Sdk, general

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parents[2] / "sim/standin/src/provider/stripe"
CATALOG = json.loads((SOURCE / "catalog.json").read_text())
PARAMETERS = json.loads((SOURCE / "parameters.json").read_text())
KNOWN = HERE / "drift.txt"
VERBS = {"create": "POST {}", "update": "POST {}/{{id}}", "delete": "DELETE {}/{{id}}", "retrieve": "GET {}/{{id}}", "list": "GET {}"}


def names(table: dict[str, Any], *keys: str) -> list[str]:
    return [name for key in keys for name in table.get(key, "").split()]


def expand(paths: list[str], prefix: str = "") -> Iterator[str]:
    """Replaces groups with their paths, as coverage.rs does."""
    for path in paths:
        parent, _, group = path.partition("@")
        if not group:
            yield prefix + path
        elif group in PARAMETERS["groups"]:
            yield from expand(names(PARAMETERS["groups"], group), prefix + parent)
        else:
            kind, _, verb = group.partition(":")
            keys = ["accepts"] if verb else ["accepts", "fixed"]
            yield from expand(names(CATALOG["kinds"][kind], *keys), prefix + parent)


def unknown_parameters(sdk: Sdk, fields: Fields, known: set[str], prefix: str = "") -> Iterator[str]:
    """The SDK's parameters that are not classified, or that the catalog does not take for the objects that they are."""
    classified = [end.partition("=")[0] for end in names(PARAMETERS, "inert", "unemulated")]
    # Each type of payment method has a parameter of its own, and only cards are emulated.
    classified += ["payment_method_data"] + [own[1:] for own in known if own.startswith("!")]
    for name, field in fields.items():
        path = prefix + name
        members = sdk.members(field)
        if any(f".{path}".endswith(f".{end}") for end in classified):
            continue
        if any(own.startswith(f"{path}.") for own in known):
            yield from unknown_parameters(sdk, members, known, f"{path}.")
        elif path not in known or (members and name not in names(CATALOG["types"], "object", "list")):
            yield path


def has_parameter(sdk: Sdk, fields: Fields, path: str) -> bool:
    name, _, rest = path.partition(".")
    return name in fields and (not rest or has_parameter(sdk, sdk.members(fields[name]), rest))


def endpoint_differences(sdk: Sdk, kind: str, endpoint: dict[str, str]) -> Iterator[tuple[str, str]]:
    request = endpoint["request"]
    fields = sdk.endpoints.get(general(request))
    if fields is None:
        yield request, "-endpoint"
    elif not request.startswith("GET"):
        usual = {"create": [f"@{kind}"], "update": [f"@{kind}:update"]}.get(endpoint["does"], [])
        own = [path for table in ("payments", "amounts", "others") for path in names(PARAMETERS[table], request)]
        known = {path.partition("=")[0] for path in expand(usual + own) if f"{{{path}}}" not in request}
        yield from ((request, f"+{path}") for path in unknown_parameters(sdk, fields, known | {"expand"}))
        # Deeper paths come from groups that several endpoints share.
        starts = {".".join(path.lstrip("!").split(".")[:2]) for path in known}
        yield from ((request, f"-{path}") for path in starts if not has_parameter(sdk, fields, path))


def differences(sdk: Sdk) -> Iterator[tuple[str, str]]:
    yield from (("events", f"-{name}") for name in set(names(CATALOG, "event_types")) - sdk.events)
    for name, kind in CATALOG["kinds"].items():
        fields = sdk.objects.get(name, {})
        sample = dict.fromkeys(names(kind, "nulls", "requires", "computed")) | kind["defaults"]
        missing = set(sdk.missing(fields, sample)) - {"id", "object", *names(kind, "nested_nulls")}
        yield from ((name, f"+{path}") for path in missing)
        yield from ((name, f"-{field}") for field in sample if field not in fields)
        usual = [{"request": VERBS[verb].format(kind["path"]), "does": verb} for verb in names(kind, "verbs") if verb in VERBS]
        for endpoint in usual + kind.get("endpoints", []):
            if endpoint.get("class") != "page":
                yield from endpoint_differences(sdk, name, endpoint)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("package", type=Path, help="the directory of the npm package `stripe`")
    parser.add_argument("--accept", action="store_true", help="rewrite drift.txt")
    arguments = parser.parse_args()
    sdk = Sdk(arguments.package)
    found = set(differences(sdk))
    if arguments.accept:
        lines = [f"# Differences from API version {sdk.version}. Only the SDK has +names, and only the stand-in has -names."]
        for subject in sorted({subject for subject, _ in found}):
            lines.append(f"{subject}: {' '.join(sorted(name for own, name in found if own == subject))}")
        KNOWN.write_text("\n".join(lines) + "\n")
    rows = [line.split(": ") for line in KNOWN.read_text().splitlines()[1:]]
    known = {(subject, name) for subject, listed in rows for name in listed.split()}
    for subject, name in sorted(found ^ known):
        print("new:" if (subject, name) in found else "gone:", subject, name)
    if found != known:
        sys.exit(f"the stand-in has drifted from API version {sdk.version}; update its catalog, or pass --accept")
    print(f"no drift from API version {sdk.version}")


if __name__ == "__main__":
    main()

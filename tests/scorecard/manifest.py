"""Reads cases.toml, whose opening comment describes each key."""

import tomllib
from dataclasses import dataclass, field, fields, replace
from enum import StrEnum
from pathlib import Path
from typing import Any, get_origin

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent


class Result(StrEnum):
    FOUND = "found"
    UNDECIDED = "undecided"
    NOT_CHECKED = "not-checked"
    WRONG_CAUSE = "wrong-cause"
    MISSED = "missed"
    PASSED = "passed"
    FALSE_ALARM = "false-alarm"
    ERROR = "error"


@dataclass(frozen=True)
class Case:
    name: str
    right: str
    directory: str = ""
    file: str = "holdover.toml"
    version: str = ""
    env: dict[str, str] = field(default_factory=dict)
    hosts: dict[str, str] = field(default_factory=dict)
    setup: list[str] = field(default_factory=list)
    node: int = 0
    rules: list[str] = field(default_factory=list)
    site: str = ""
    causes: list[str] = field(default_factory=list)
    faults: list[str] = field(default_factory=list)
    proof: str = ""
    report: list[str] = field(default_factory=list)
    quick: bool = True
    full: bool = True

    @property
    def is_correct(self) -> bool:
        return self.right == Result.PASSED

    @property
    def source(self) -> Path:
        return (HERE / self.directory).resolve()


def check_keys(name: str, keys: dict[str, Any]) -> None:
    types: dict[str, Any] = {key.name: get_origin(key.type) or key.type for key in fields(Case)}
    del types["name"]
    for key, value in keys.items():
        if key not in types:
            raise ValueError(f"{name}: unknown key `{key}`; expected any of {', '.join(types)}")
        if not isinstance(value, types[key]):
            raise TypeError(f"{name}: `{key}` must be a {types[key].__name__}")


def parse(text: str) -> list[Case]:
    manifest = tomllib.loads(text)
    groups = manifest.get("groups", {})
    cases = []
    for name, keys in manifest["cases"].items():
        fix = keys.pop("fix", None)
        check_keys(name, keys)
        if keys.get("right") not in (Result.FOUND, Result.NOT_CHECKED, Result.PASSED):
            raise ValueError(f"{name}: `right` must be found, not-checked or passed")
        keys.setdefault("directory", f"cases/{name}")
        case = Case(name, **keys)
        if not case.is_correct and not case.rules:
            raise ValueError(f"{name}: a bug needs `rules`")
        if case.quick and "faults" not in keys:
            raise ValueError(f"{name}: add `faults`, or `quick = false`")
        kinds = [kind for cause in case.causes for kind in groups.get(cause, [cause])]
        cases.append(replace(case, causes=kinds))
        if fix is not None:
            check_keys(f"{name}.fix", fix)
            cases.append(replace(case, name=f"{name}.fix", right=Result.PASSED, report=[], **fix))
    return cases

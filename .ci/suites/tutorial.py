#!/usr/bin/env python3
"""Follows docs/start/tutorial.md in a copy of its application, and compares each command's output with the page.

It then adds the first example of docs/application/rules.md, which is written for the same application.
`holdover` and the application's requirements must be on PATH, as they are in `.ci/check/examples shop`.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BLOCK = re.compile(r"^```(\w+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
# A command fails if the page shows one of these in its output.
FAILURE = re.compile(r"FAILED|took effect|same verdict")
SAVED_PLAN = re.compile(r"HOLDOVER_REPLAY=(\S+)")


def listings(page: str, language: str) -> list[str]:
    return [text for kind, text in BLOCK.findall(page) if kind == language]


def normalized(text: str) -> str:
    """Counts, times and line breaks change with the list of faults and the installed packages."""
    return re.sub(r"\d+(\.\d+)?", "0", " ".join(text.split()))


def run(directory: Path, command: str, shown: str) -> str:
    print("$", command, flush=True)
    is_rust_test = "cargo test" in command
    result = subprocess.run(
        ["bash", "-c", command],
        cwd=directory,
        env=os.environ | {"COLUMNS": "100"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT if is_rust_test else None,
        text=True,
        check=False,
    )
    print(result.stdout, flush=True)
    failure_status = 101 if is_rust_test else 1
    expected_status = failure_status if FAILURE.search(shown) else 0
    if result.returncode != expected_status:
        sys.exit(f"`{command}` exited with {result.returncode}; expected {expected_status}")
    rest = normalized(result.stdout)
    for part in filter(str.strip, re.split(r"(?<!\S)\.\.\.(?!\S)", shown)):
        _, found, rest = rest.partition(normalized(part))
        if not found:
            sys.exit(f"`{command}` did not print:\n{part}")
    return result.stdout


def patch(file: Path, diff: str) -> None:
    lines = diff.splitlines(keepends=True)
    old, new = ("".join(line[1:] for line in lines if line[0] != other) for other in "+-")
    text = file.read_text()
    if text.count(old) != 1:
        sys.exit(f"{file.name} does not have these lines exactly once:\n{old}")
    file.write_text(text.replace(old, new))


def follow(page: str, directory: Path) -> None:
    plan = ""
    for block in BLOCK.finditer(page):
        language, text = block.groups()
        if language == "console":
            for step in re.split(r"^\$ ", text, flags=re.MULTILINE)[1:]:
                command, _, shown = step.partition("\n")
                printed = run(directory, command.replace("=PLAN", f"={plan}"), shown)
                if saved := SAVED_PLAN.search(printed):
                    plan = saved[1]
        elif language == "diff":
            # The sentence before a diff ends with the name of its file.
            patch(directory / page[: block.start()].split("`")[-2], text)


def add_first_rule(page: str, directory: Path) -> None:
    tables = listings(page, "toml")[0]
    system = directory / "holdover.toml"
    system.write_text(f"{system.read_text()}\n{tables}")
    run(directory, "holdover run", "rule every-order-is-charged: holds")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        generated = shutil.ignore_patterns(".venv", "dist", "node_modules", "seeds")
        shop = shutil.copytree(ROOT / "examples/programs/shop", Path(temporary, "shop"), ignore=generated)
        follow((ROOT / "docs/start/tutorial.md").read_text(), shop)
        add_first_rule((ROOT / "docs/application/rules.md").read_text(), shop)

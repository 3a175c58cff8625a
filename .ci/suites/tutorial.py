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
# A command exits with 1 if the page shows one of these in its output.
FAILURE = re.compile(r"took effect|same verdict")


def normalized(text: str) -> str:
    """Counts, times and line breaks change with the list of faults and the installed packages."""
    return re.sub(r"\d+", "0", " ".join(text.split()))


def run(directory: Path, command: str, shown: str) -> None:
    print("$", command, flush=True)
    result = subprocess.run(
        ["bash", "-c", command],
        cwd=directory,
        env=os.environ | {"COLUMNS": "100"},
        stdout=subprocess.PIPE,
        text=True,
        check=False,
    )
    print(result.stdout, flush=True)
    expected_status = 1 if FAILURE.search(shown) else 0
    if result.returncode != expected_status:
        sys.exit(f"`{command}` exited with {result.returncode}; expected {expected_status}")
    rest = normalized(result.stdout)
    for part in filter(str.strip, re.split(r"(?<!\S)\.\.\.(?!\S)", shown)):
        _, found, rest = rest.partition(normalized(part))
        if not found:
            sys.exit(f"`{command}` did not print:\n{part}")


def patch(file: Path, diff: str) -> None:
    lines = diff.splitlines(keepends=True)
    old, new = ("".join(line[1:] for line in lines if line[0] != other) for other in "+-")
    text = file.read_text()
    if text.count(old) != 1:
        sys.exit(f"{file.name} does not have these lines exactly once:\n{old}")
    file.write_text(text.replace(old, new))


def follow(page: str, directory: Path) -> None:
    for block in BLOCK.finditer(page):
        language, text = block.groups()
        if language == "console":
            for step in re.split(r"^\$ ", text, flags=re.MULTILINE)[1:]:
                command, _, shown = step.partition("\n")
                run(directory, command, shown)
        elif language == "diff":
            # The sentence before a diff ends with the name of its file.
            patch(directory / page[: block.start()].split("`")[-2], text)


def add_first_rule(page: str, directory: Path) -> None:
    tables = next(text for language, text in BLOCK.findall(page) if language == "toml")
    system = directory / "holdover.toml"
    system.write_text(f"{system.read_text()}\n{tables}")
    run(directory, "holdover run", "rule every-order-is-charged: holds")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        generated = shutil.ignore_patterns(".venv", "dist", "node_modules", "seeds")
        shop = shutil.copytree(ROOT / "examples/programs/shop", Path(temporary, "shop"), ignore=generated)
        follow((ROOT / "docs/start/tutorial.md").read_text(), shop)
        add_first_rule((ROOT / "docs/application/rules.md").read_text(), shop)

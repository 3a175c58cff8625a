#!/usr/bin/env -S python3 -B
"""Follows the README's Rust example or docs/start/rust-service.md in a new crate, in the current directory.

The guide's test then becomes the merge gate of docs/start/ci.md.
The crate gets holdover's dependencies and flags from the page alone.
"""

import argparse
import json
import re
import shutil
import subprocess
from pathlib import Path

from tutorial import ROOT, follow, listings, run

EXAMPLE = ROOT / "examples/postgres-takeover"


def new_crate(name: str, page: str, source: str) -> Path:
    subprocess.run(["cargo", "new", "--quiet", "--lib", "--vcs=none", name], check=True)
    crate = Path(name).resolve()
    dependencies, flags = listings(page, "toml")
    with (crate / "Cargo.toml").open("a") as manifest:
        manifest.write(re.sub(r'path = "[^"]*"', source, dependencies))
    for directory in [".cargo", "tests"]:
        (crate / directory).mkdir()
    (crate / ".cargo/config.toml").write_text(flags)
    return crate


def follow_readme(source: str) -> None:
    sections = (ROOT / "README.md").read_text().split("\n## ")
    page = next(section for section in sections if section.startswith("Test a Rust service"))
    crate = new_crate("jobs", page, source)
    (crate / "tests/workers.rs").write_text(listings(page, "rust")[0])
    follow(page, crate)


def add_service_dependencies(crate: Path) -> None:
    metadata = subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version=1"], cwd=EXAMPLE)
    [package] = [package for package in json.loads(metadata)["packages"] if package["name"] == "example-postgres-takeover"]
    for dependency in package["dependencies"]:
        if dependency["name"].startswith("holdover"):
            continue
        options = ["--features", ",".join(dependency["features"])]
        if dependency["kind"] == "dev":
            options.append("--dev")
        if not dependency["uses_default_features"]:
            options.append("--no-default-features")
        subprocess.run(["cargo", "add", "--quiet", "{name}@{req}".format(**dependency), *options], cwd=crate, check=True)


def follow_guide(source: str) -> None:
    page = (ROOT / "docs/start/rust-service.md").read_text()
    crate = new_crate("limits", page, source)
    add_service_dependencies(crate)
    with (crate / "Cargo.toml").open("a") as manifest:
        manifest.write("\n[features]\npostgres = []\n")
    shutil.copytree(EXAMPLE / "src", crate / "src", dirs_exist_ok=True)
    shutil.copy(EXAMPLE / "schema.sql", crate)
    test = crate / "tests/takeover"
    test.mkdir()
    shutil.copy(EXAMPLE / "tests/takeover/customer.rs", test)
    (test / "main.rs").write_text(listings(page, "rust")[1])
    follow(page, crate)
    add_merge_gate(test / "main.rs")
    run(crate, "cargo test sweep", "PARTIAL limits: no failure")
    run(crate, "BUG=check-then-write cargo test sweep", "FAILED no-stale-effect")


def add_merge_gate(test: Path) -> None:
    gate, known_failure = listings((ROOT / "docs/start/ci.md").read_text(), "rust")
    *start, _sweep, end = test.read_text().splitlines(keepends=True)
    test.write_text("".join([*start, known_failure, gate, end]))


if __name__ == "__main__":
    pages = {"readme": follow_readme, "guide": follow_guide}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("page", choices=pages)
    parser.add_argument("source", help="replaces the path of each holdover crate, such as 'git = \"URL\"'")
    arguments = parser.parse_args()
    pages[arguments.page](arguments.source)

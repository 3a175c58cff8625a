"""Installs a case under target/, with its packages and the system file that is to be tested."""

import hashlib
import json
import os
import re
import shutil
import subprocess
import threading
from dataclasses import dataclass
from pathlib import Path

from manifest import HERE, ROOT, Case

TARGET = ROOT / "target/scorecard"
FIELD = ROOT / "tests/field"
TABLE = re.compile(r"^(?=\[)", re.MULTILINE)

# Cases with the same requirements share their packages.
INSTALLATION = threading.Lock()


class CaseError(Exception):
    """The case could not be judged."""


@dataclass(frozen=True)
class Project:
    holdover: str
    directory: Path
    environment: dict[str, str]

    @property
    def system_file(self) -> Path:
        return self.directory / "holdover.toml"


def system_text(case: Case, with_rules: bool) -> str:
    text = (case.source / case.file).read_text()
    if not with_rules:
        removed = ("[[rules]]", "[[events]]", *(f"[hosts.{host}]" for host in case.hosts))
        tables = [table for table in TABLE.split(text) if not table.startswith(removed)]
        tables += [f"\n[hosts.{host}]\n{keys}\n" for host, keys in case.hosts.items()]
        text = "".join(tables)
    for name, value in case.env.items():
        text, count = re.subn(rf'\b{name} = "[^"]*"', f"{name} = {json.dumps(value)}", text)
        if count == 0:
            raise CaseError(f"{case.file} does not set {name}")
    return text


def prepare(directory: Path, *command: str) -> None:
    process = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
    if process.returncode != 0:
        raise CaseError(f"`{' '.join(command)}` failed:\n{process.stdout}{process.stderr}")


def packages(requirements: list[Path], *installer: str) -> Path:
    """Runs the installer once for these contents of the requirement files."""
    contents = b"".join(file.read_bytes() for file in requirements)
    directory = TARGET / "packages" / hashlib.sha256(contents).hexdigest()[:12]
    with INSTALLATION:
        if not (directory / "installed").exists():
            directory.mkdir(parents=True, exist_ok=True)
            for file in requirements:
                shutil.copy(file, directory)
            prepare(directory, *installer)
            (directory / "installed").touch()
    return directory


def copy_programs(case: Case, holdover: str, directory: Path) -> Project:
    if case.source.is_relative_to(HERE):
        shutil.copytree(HERE / "lib", directory)
    # A sweep of an example in its own directory leaves these behind.
    generated = shutil.ignore_patterns(".*", "__pycache__", "node_modules", "seeds")
    shutil.copytree(case.source, directory, ignore=generated, dirs_exist_ok=True)
    environment = {}
    if (requirements := directory / "requirements.txt").exists():
        pip = ["python3", "-m", "pip", "install", "--upgrade", "--target=python"]
        site = packages([requirements], *pip, "--requirement=requirements.txt") / "python"
        environment = {"PYTHONPATH": str(site), "PATH": f"{site / 'bin'}:{os.environ['PATH']}"}
    if manifests := sorted(directory.glob("package*.json")):
        installed = packages(manifests, "npm", "install", "--no-audit", "--no-fund")
        (directory / "node_modules").symlink_to(installed / "node_modules")
        prepare(directory, "npm", "run", "--if-present", "build")
    if case.setup:
        prepare(directory, *case.setup)
    return Project(holdover, directory, environment)


def install_library(case: Case, holdover: str, directory: Path) -> Project:
    harness = str(case.source.relative_to(FIELD))
    # The script installs the library before it reads the options.
    prepare(FIELD, "env", f"HOLDOVER={holdover}", "./sweep-package", harness, case.version, "-h")
    installed = FIELD / f"target/{harness}-{case.version}"
    # A sweep would replay the plans of an earlier one.
    shutil.copytree(installed, directory, symlinks=True, ignore=shutil.ignore_patterns("seeds"))
    return Project(holdover, directory, {})


def install(case: Case, holdover: str, with_rules: bool) -> Project:
    directory = TARGET / "cases" / case.name
    if directory.exists():
        shutil.rmtree(directory)
    installer = install_library if case.version else copy_programs
    project = installer(case, holdover, directory)
    project.system_file.write_text(system_text(case, with_rules))
    return project

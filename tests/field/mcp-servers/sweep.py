#!/usr/bin/env python3
"""Installs published MCP servers, sweeps them, and checks their verdicts against servers.toml."""

import argparse
import os
import shlex
import shutil
import subprocess
import sys
import time
import tomllib
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
SERVERS: dict[str, dict[str, Any]] = tomllib.loads((HERE / "servers.toml").read_text())


def install(name: str) -> Path:
    """Returns a directory with the pinned packages. No code of a package runs here."""
    server, directory = SERVERS[name], HERE.parent / "target" / "mcp-servers" / name
    stamp, pins = directory / "installed", repr([server.get(key) for key in ("npm", "pip", "setup")])
    if stamp.exists() and stamp.read_text() == pins:
        return directory
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    if "npm" in server:
        npm = ["npm", "install", "--prefix=.", "--silent", "--no-audit", "--no-fund", "--ignore-scripts"]
        commands = [[*npm, *server["npm"]]]
    else:
        pip = [sys.executable, "-m", "pip", "--python=.venv", "install", "--quiet", "--only-binary=:all:"]
        commands = [[sys.executable, "-m", "venv", "--without-pip", ".venv"], [*pip, *server["pip"]]]
    if "setup" in server:
        commands.append(shlex.split(server["setup"]))
    for command in commands:
        subprocess.run(command, cwd=directory, check=True)
    stamp.write_text(pins)
    return directory


def sweep(name: str, holdover: str, options: list[str]) -> bool:
    server, directory = SERVERS[name], install(name)
    # A saved plan would be replayed first, and hide a search that no longer finds the bug.
    shutil.rmtree(directory / "seeds", ignore_errors=True)
    # Servers keep their data below the home directory, and must not see that of the real user.
    (directory / "home").mkdir(exist_ok=True)
    environment = {**os.environ, "HOME": str(directory / "home")}
    environment.pop("VIRTUAL_ENV", None)
    began, report = time.monotonic(), directory / "report.txt"
    command = [holdover, "mcp", *options, *shlex.split(server["options"])]
    with report.open("w") as file:
        result = subprocess.run(
            command, cwd=directory, env=environment, stdout=file, stderr=file, check=False
        )
    unwrapped = " ".join(report.read_text().split())
    problems = [f"no {text!r}" for text in server["expect"] if text not in unwrapped]
    if result.returncode != server["status"]:
        problems.append(f"status {result.returncode} instead of {server['status']}")
    print(
        f"{name}: {'; '.join(problems) or 'as expected'} after {time.monotonic() - began:.0f} s ({report})",
        flush=True,
    )
    return not problems


def confirm(name: str, *, is_optional: bool) -> bool:
    environment = {**os.environ, "PYTHONPATH": str(HERE.parent)}
    if not SERVERS[name].get("confirmed"):
        print(f"{name}: no finding to confirm", flush=True)
        return is_optional
    command = [sys.executable, "-B", str(HERE / "confirm.py"), name]
    return subprocess.run(command, cwd=install(name), env=environment, check=False).returncode == 0


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Options after -- go to `holdover mcp`.")
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"{', '.join(SERVERS)} [default: all]")
    parser.add_argument("--confirm", action="store_true", help="reproduce the findings without the simulator")
    parser.add_argument("--holdover", default=os.environ.get("HOLDOVER", "holdover"), help="the executable")
    words = sys.argv[1:]
    end = words.index("--") if "--" in words else len(words)
    arguments = parser.parse_args(words[:end])
    if unknown := [name for name in arguments.names if name not in SERVERS]:
        parser.error(f"unknown server {unknown[0]}; expected any of {', '.join(SERVERS)}")
    if arguments.confirm:
        results = [confirm(name, is_optional=not arguments.names) for name in arguments.names or SERVERS]
    elif holdover := shutil.which(arguments.holdover):
        results = [
            sweep(name, str(Path(holdover).resolve()), words[end + 1 :])
            for name in arguments.names or SERVERS
        ]
    else:
        parser.error(f"{arguments.holdover} was not found; pass --holdover")
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()

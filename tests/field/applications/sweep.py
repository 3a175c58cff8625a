#!/usr/bin/env python3
"""Installs the applications of applications.toml, and sweeps them or confirms their findings."""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import tomllib
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
TARGET = HERE.parent / "target/applications"
# The system files' `python3` must be the one that installed the packages, and not a launcher.
ENVIRONMENT = os.environ | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}


def install_pip(pins: Path, packages: Path) -> None:
    pip = [sys.executable, "-m", "pip", "install", "--quiet", "--no-deps"]
    subprocess.run([*pip, f"--target={packages}", f"--requirement={pins}"], check=True)


def install_npm(pins: Path, _: Path) -> None:
    npm = ["npm", "install", "--silent", "--no-audit", "--no-fund", "--ignore-scripts"]
    subprocess.run([*npm, "--omit=optional"], cwd=pins.parent, check=True)


def unpack_debian(pins: Path, packages: Path) -> None:
    """An installation would also start the server."""
    with tempfile.TemporaryDirectory() as downloads:
        download = ["apt-get", "-qq", "download", *pins.read_text().split()]
        subprocess.run(download, cwd=downloads, check=True)
        for archive in Path(downloads).iterdir():
            subprocess.run(["dpkg", "--extract", archive, packages], check=True)


INSTALLERS = {
    "requirements.txt": install_pip,
    "package.json": install_npm,
    "debian.txt": unpack_debian,
}


@dataclass
class Application:
    name: str
    broken: list[str]
    runs: int | None = None
    default_search: bool = False

    @property
    def directory(self) -> Path:
        return TARGET / self.name

    def install(self) -> None:
        shutil.copytree(HERE / self.name, self.directory, dirs_exist_ok=True)
        shutil.copy(HERE / "api.py", self.directory)
        pins = next(path for name in INSTALLERS if (path := self.directory / name).exists())
        packages = self.directory / "packages"
        installed = packages / pins.name
        if installed.exists() and installed.read_text() == pins.read_text():
            return
        shutil.rmtree(packages, ignore_errors=True)
        INSTALLERS[pins.name](pins, packages)
        packages.mkdir(exist_ok=True)
        shutil.copy(pins, installed)

    def sweep(self, holdover: Path, jobs: int) -> bool:
        # A saved plan would replay its failure, although the search may no longer find it.
        shutil.rmtree(self.directory / "seeds", ignore_errors=True)
        command = [str(holdover), "sweep", "--no-shrink", f"--jobs={jobs}"]
        command += [] if self.default_search else ["--depth=effects"]
        command += ["--json", f"--html={self.directory}.html"]
        command += [f"--seeds={self.runs}"] if self.runs else []
        result = subprocess.run(
            command, cwd=self.directory, env=ENVIRONMENT, stdout=subprocess.PIPE, check=False
        )
        Path(f"{self.directory}.json").write_bytes(result.stdout)
        report = json.loads(result.stdout or "{}")
        if not report.get("core_faults"):
            print(f"{self.name}: the sweep did not start: {report}")
            return False
        faults = report["core_faults"]["depths"]["effects"]
        print(f"{self.name}: {report['runs']} runs, {faults['tried']} of {faults['total']} faults")
        for failure in report["failures"]:
            if failure["class"]:  # Further runs of the same failure have none.
                print("  {finding} in run {first_failing_run}: {explanation}".format(**failure))
        for outcome in report["outcomes"]["open"]:
            print("  outcome {id}: {differences}".format(**outcome))
        if {failure["finding"] for failure in report["failures"]} != set(self.broken):
            print(f"  expected {', '.join(self.broken) or 'no failure'}")
            return False
        return bool(self.broken) or result.returncode == 0 or report["verdict"] == "undecided"

    def confirm(self) -> bool:
        if not (HERE / self.name / "confirm.py").exists():
            return True
        print(f"{self.name}:", flush=True)
        env = ENVIRONMENT | {"PYTHONPATH": f"{HERE.parent}:packages", "no_proxy": "*"}
        command = [sys.executable, "-B", "confirm.py"]
        return subprocess.call(command, cwd=self.directory, env=env) == 0


def main() -> None:
    tables = tomllib.loads((HERE / "applications.toml").read_text())
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="default: all")
    parser.add_argument("--jobs", type=int, default=1, help="parallel runs of a sweep")
    mode = parser.add_mutually_exclusive_group(required=True)
    mode.add_argument("--holdover", type=Path, help="sweep with this binary")
    mode.add_argument("--confirm", action="store_true", help="reproduce without the simulator")
    arguments = parser.parse_args()
    if unknown := set(arguments.names) - set(tables):
        parser.error(f"unknown applications: {', '.join(unknown)}; expected {', '.join(tables)}")
    if arguments.holdover and not arguments.holdover.is_file():
        parser.error(f"{arguments.holdover} is not a file; expected the path of holdover")

    unexpected = []
    for name in arguments.names or tables:
        application = Application(name, **tables[name])
        application.install()
        if arguments.confirm:
            is_expected = application.confirm()
        else:
            is_expected = application.sweep(arguments.holdover.resolve(), arguments.jobs)
        if not is_expected:
            unexpected.append(name)
    if unexpected:
        sys.exit(f"unexpected results: {', '.join(unexpected)}")


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Measures how soon the default search finds each bug of cases.toml.

Each sweep is stopped as soon as it reports one of the case's rules, whatever else it has found.
Runs count from 1 and include probes. CPU time is the sweep's own count, which includes its
programs, its preparation and the run that the stop interrupts.

With --without-rules, the system files lose their rules, and a stand-in replaces each fake of an
outside API. Only the automatic rules can then find a bug.

The exit code is 1 if a bug is missed, if its first failure has none of its causes, or if a fix
does not pass all its core faults. Without rules, a case that is not `automatic` may be missed.
"""

import argparse
import json
import math
import os
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
from dataclasses import dataclass, replace
from pathlib import Path
from statistics import geometric_mean, median
from typing import Any

HERE = Path(__file__).resolve().parent
FIELD = HERE.parent

# Each base is in a different block of boot seeds.
BASES = [0, 1000, 2000]

AUTOMATIC_RULES = [
    "effect-once",
    "no-stale-overwrite",
    "one-intent-per-key",
    "work-finishes",
    "same-data",
    "effect-recorded",
    "done-once",
    "everything-settles",
]

TABLE = re.compile(r"^(?=\[)", re.MULTILINE)
FOUND = re.compile(r"found (\S+) in ")
CPU_TIME = re.compile(r"^CPU time: ([\d.]+) s", re.MULTILINE)


@dataclass(frozen=True)
class Case:
    name: str
    directory: Path
    # The bug's and the fix's system file or, for a package, version.
    variants: list[str]
    is_package: bool
    rules: list[str]
    causes: set[str]
    node: int
    setup: list[str]
    # Whether the automatic rules are known to find the bug.
    is_automatic: bool
    # The keys that replace those of a host, so that the automatic rules can read it.
    hosts: dict[str, str]


@dataclass(frozen=True)
class Sweep:
    report: dict[str, Any]
    cpu_s: float


@dataclass(frozen=True)
class FirstFailure:
    """Both costs are infinite for a bug that was missed."""

    runs: float
    cpu_s: float
    faults: list[str]
    has_cause: bool


def read_cases() -> dict[str, Case]:
    manifest = tomllib.loads((HERE / "cases.toml").read_text())
    groups = manifest["groups"]
    return {
        name: Case(
            name=name,
            directory=(HERE / case["directory"]).resolve(),
            variants=case.get("versions") or case["files"],
            is_package="versions" in case,
            rules=case["rules"],
            causes={kind for cause in case["causes"] for kind in groups.get(cause, [cause])},
            node=case.get("node", 0),
            setup=case.get("setup", []),
            is_automatic=case.get("automatic", False),
            hosts=case.get("hosts", {}),
        )
        for name, case in manifest["cases"].items()
    }


def node_version() -> int:
    return int(subprocess.check_output(["node", "-p", "parseInt(process.versions.node)"]))


class Subject:
    """The bug or the fix of one case, installed under tests/field/target."""

    def __init__(self, case: Case, fixed: bool, holdover: str, jobs: int) -> None:
        variant = case.variants[fixed]
        self.name, self.jobs = case.name, jobs
        self.directory = FIELD / "target/known-bugs/cases" / case.name
        self.directory.mkdir(parents=True, exist_ok=True)
        self.environment = {**os.environ, "HOLDOVER": holdover}
        if case.is_package:
            harness = str(case.directory.relative_to(FIELD))
            self.command = [str(FIELD / "sweep-package"), harness, variant]
            self.system_file = FIELD / f"target/{harness}-{variant}/holdover.toml"
            # The script installs the package before it reads the options.
            self.prepare(*self.command, "--help")
        else:
            self.command = [holdover, "sweep", variant]
            self.system_file = self.directory / variant
            packages = self.directory / "packages"
            self.environment["PYTHONPATH"] = str(packages)
            self.environment["PATH"] = f"{packages / 'bin'}:{os.environ['PATH']}"
            self.install(case.directory, case.setup)

    def remove_rules(self, hosts: dict[str, str]) -> None:
        tables = TABLE.split(self.system_file.read_text())
        removed = ("[[rules]]", *(f"[hosts.{host}]" for host in hosts))
        kept = [table for table in tables if not table.startswith(removed)]
        kept += [f"\n[hosts.{host}]\n{keys}" for host, keys in hosts.items()]
        self.system_file = self.system_file.with_name("without-rules.toml")
        self.system_file.write_text("".join(kept))
        self.command = [self.environment["HOLDOVER"], "sweep", str(self.system_file)]

    def prepare(self, *command: str) -> None:
        subprocess.run(
            command, cwd=self.directory, env=self.environment, stdout=subprocess.DEVNULL, check=True
        )

    def install(self, source: Path, setup: list[str]) -> None:
        # A sweep of an example in its own directory leaves these behind.
        generated = shutil.ignore_patterns(".*", "__pycache__", "node_modules", "seeds")
        shutil.copytree(source, self.directory, ignore=generated, dirs_exist_ok=True)
        installed = self.directory / "installed"
        if (source / "requirements.txt").exists() and not installed.exists():
            pip = ["python3", "-m", "pip", "install", "--quiet", "--upgrade"]
            self.prepare(*pip, "--target=packages", "--requirement=requirements.txt")
        if (source / "package.json").exists():
            if not installed.exists():
                self.prepare("npm", "install", "--no-audit", "--no-fund")
            self.prepare("npm", "run", "--if-present", "build")
        if setup and not installed.exists():
            self.prepare(*setup)
        installed.touch()

    def sweep(self, flags: list[str], stop_at: list[str], plans: str) -> Sweep:
        command = [*self.command, *flags, f"--jobs={self.jobs}", f"--save={plans}"]
        command += ["--json", "--no-shrink", "--hang-after=120"]
        messages, stopped = "", False
        with tempfile.TemporaryFile() as report:
            with subprocess.Popen(
                command,
                cwd=self.directory,
                env=self.environment,
                stdout=report,
                stderr=subprocess.PIPE,
                text=True,
            ) as process:
                for line in process.stderr or []:
                    messages += line
                    # A second signal would end the sweep without a report.
                    if not stopped and (found := FOUND.match(line)) and found[1] in stop_at:
                        process.terminate()
                        stopped = True
            report.seek(0)
            text = report.read()
        if not text or not (cpu_time := CPU_TIME.search(messages)):
            sys.exit(f"{self.name}: the sweep exited with {process.returncode}:\n{messages}")
        return Sweep(json.loads(text), float(cpu_time[1]))


def fault_names(saved: dict[str, Any]) -> list[str]:
    """A plan lists each proxy fault among its roles, as `proxy: NAME`."""
    roles = saved["expected"].get("roles", [])
    proxies = [role.removeprefix("proxy: ") for role in roles if role.startswith("proxy: ")]
    return [*saved["expected"].get("fault_kinds", []), *proxies]


def first_failure(case: Case, subject: Subject, base: int, limit: int) -> FirstFailure:
    with tempfile.TemporaryDirectory() as plans:
        # With a number of runs, the sweep continues after a failure of another rule.
        sweep = subject.sweep([f"--first-seed={base}", f"--seeds={limit}"], case.rules, plans)
        failures = [each for each in sweep.report["failures"] if each["finding"] in case.rules]
        if not failures:
            return FirstFailure(math.inf, math.inf, [], False)
        first = min(failures, key=lambda failure: failure["first_failing_run"])
        plan = tomllib.loads(Path(first["saved"]).read_text())
    faults = fault_names(plan)
    has_cause = not case.causes or not case.causes.isdisjoint(faults)
    return FirstFailure(first["first_failing_run"], sweep.cpu_s, faults, has_cause)


def row(*cells: object) -> None:
    print(f"| {' | '.join(map(str, cells))} |", flush=True)


def header(*titles: str) -> None:
    row(*titles)
    row(*["---"] * len(titles))


def cost(value: float) -> str:
    return "missed" if math.isinf(value) else f"{round(value, 1):g}"


def costs(values: list[float]) -> list[str]:
    return [", ".join(map(cost, values)), cost(median(values)), cost(max(values))]


def measure_bugs(cases: list[Case], arguments: argparse.Namespace) -> bool:
    bases = arguments.base or BASES
    runs_title = f"Runs from seed {', '.join(map(str, bases))}"
    header("Case", runs_title, "Median", "Worst", "CPU s", "Median", "Worst", "Faults")
    everything: list[FirstFailure] = []
    for case in cases:
        subject = Subject(case, False, arguments.holdover, arguments.jobs)
        found = [first_failure(case, subject, base, arguments.runs) for base in bases]
        faults = dict.fromkeys(
            (" + ".join(each.faults) or "none") + ("" if each.has_cause else " (another cause)")
            for each in found
            if math.isfinite(each.runs)
        )
        runs, cpu_s = [each.runs for each in found], [each.cpu_s for each in found]
        row(case.name, *costs(runs), *costs(cpu_s), "; ".join(faults))
        everything += found
    runs, cpu_s = [each.runs for each in everything], [each.cpu_s for each in everything]
    row("All", "", *costs(runs)[1:], "", *costs(cpu_s)[1:], "")
    # The median hides a change that slows a few cases by much.
    print(f"\nGeometric mean of the runs: {cost(geometric_mean(runs))}")
    return all(each.has_cause for each in everything)


def measure_without_rules(cases: list[Case], arguments: argparse.Namespace) -> bool:
    header("Case", "Runs", "CPU s", "Faults")
    passed, found_count = True, 0
    for case in cases:
        subject = Subject(case, False, arguments.holdover, arguments.jobs)
        subject.remove_rules(case.hosts)
        expected = replace(case, rules=AUTOMATIC_RULES)
        found = first_failure(expected, subject, (arguments.base or BASES)[0], arguments.runs)
        remark = "" if found.has_cause or not found.faults else " (another cause)"
        row(case.name, cost(found.runs), cost(found.cpu_s), " + ".join(found.faults) + remark)
        found_count += found.has_cause
        passed &= found.has_cause or not case.is_automatic
    row("Found", f"{found_count} of {len(cases)}", "", "")
    return passed


def check_fixes(cases: list[Case], arguments: argparse.Namespace) -> bool:
    header("Fix", "Seed", "Verdict", "Runs", "Core faults tried", "CPU s")
    passed = True
    for case in cases:
        subject = Subject(case, True, arguments.holdover, arguments.jobs)
        for base in arguments.base or BASES[:1]:
            with tempfile.TemporaryDirectory() as plans:
                flags = [f"--first-seed={base}", f"--depth={arguments.depth}"]
                sweep = subject.sweep(flags, [], plans)
            report, core = sweep.report, sweep.report["core_faults"]
            if report["failures"]:
                verdict = "breaks " + ", ".join({each["finding"] for each in report["failures"]})
            elif report["holds"]:
                verdict = "holds"
            else:
                verdict = "incomplete"
            tried = f"{core['tried']} of {core['total']}"
            row(case.name, base, verdict, report["runs"], tried, cost(sweep.cpu_s))
            passed &= verdict == "holds"
    return passed


def main() -> None:
    known = read_cases()
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"any of {', '.join(known)}")
    parser.add_argument(
        "--base",
        action="append",
        type=int,
        help=f"a first seed; repeatable; the default is {BASES}, or 0 with --fixed",
    )
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--without-rules", action="store_true", help="use only the automatic rules")
    mode.add_argument("--fixed", action="store_true", help="try the core faults of the fixes")
    parser.add_argument("--depth", default="all", help="the depth of --fixed")
    parser.add_argument("--runs", type=int, default=200, help="miss a bug after this many runs")
    parser.add_argument("--jobs", type=int, default=1, help="more jobs waste runs at the stop")
    parser.add_argument("--holdover", default=os.getenv("HOLDOVER", "holdover"), help="the binary")
    arguments = parser.parse_args()
    if unknown := [name for name in arguments.cases if name not in known]:
        parser.error(f"unknown case {unknown[0]}; expected any of {', '.join(known)}")
    if not (holdover := shutil.which(arguments.holdover)):
        parser.error(f"{arguments.holdover} is not an executable; build it, or set --holdover")
    arguments.holdover = os.path.abspath(holdover)

    cases = []
    for case in [known[name] for name in arguments.cases or known]:
        if not case.node or node_version() >= case.node:
            cases.append(case)
        elif arguments.cases:
            parser.error(f"{case.name} needs Node {case.node} or later")
        else:
            print(f"skipping {case.name}, which needs Node {case.node} or later", file=sys.stderr)
    if arguments.without_rules:
        passed = measure_without_rules(cases, arguments)
    else:
        passed = (check_fixes if arguments.fixed else measure_bugs)(cases, arguments)
    sys.exit(0 if passed else 1)


if __name__ == "__main__":
    main()

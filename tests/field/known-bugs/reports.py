#!/usr/bin/env python3
"""Checks that the report of each bug in reports.toml shows its decisive lines in at most 60 lines."""

import argparse
import json
import subprocess
import sys
import tomllib
from pathlib import Path

from measure import HERE, Subject, read_cases

LINES_MAX = 60

# The replica that takes a job depends on the runtime's version, so both are tried.
REPLICAS = [
    {"worker": "worker-1", "rival": "worker-2"},
    {"worker": "worker-2", "rival": "worker-1"},
]


def replay(subject: Subject, holdover: str, faults: list[str]) -> str:
    system = subject.system_file
    name = tomllib.loads(system.read_text())["name"]
    plan = system.with_name("report.plan.toml")
    plan.write_text(
        f"system = {json.dumps(name)}\n[plan]\nfaults = {json.dumps(faults)}\n"
        f"work.system_file = {json.dumps(system.name)}\n"
    )
    command = [holdover, "replay", str(plan)]
    result = subprocess.run(
        command, env=subject.environment, capture_output=True, text=True, check=False
    )
    return result.stdout or result.stderr


def problem(report: str, lines: list[str]) -> str | None:
    if (length := len(report.splitlines())) > LINES_MAX:
        return f"the report has {length} lines"
    rest = " ".join(report.split())
    for line in lines:
        _, found, rest = rest.partition(line)
        if not found:
            return f"a line is missing or out of order: {line}"
    return None


def check(name: str, faults: list[str], lines: list[str], holdover: str) -> bool:
    case = read_cases()[name]
    subject = Subject(case, False, holdover, 1)
    for replicas in REPLICAS:
        report = replay(subject, holdover, [fault.format(**replicas) for fault in faults])
        if f"verdict {case.rules[0]}" in report:
            break
    found = problem(report, [line.format(**replicas) for line in lines])
    print(f"{report}{name}: {found}" if found else f"{name}: {len(report.splitlines())} lines")
    return found is None


def main() -> None:
    reports = tomllib.loads((HERE / "reports.toml").read_text())
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cases", nargs="*", help="default: all")
    parser.add_argument("--holdover", type=Path, required=True, help="the binary to test")
    arguments = parser.parse_args()
    if unknown := set(arguments.cases) - set(reports):
        parser.error(f"unknown cases: {', '.join(unknown)}; expected {', '.join(reports)}")
    holdover = str(arguments.holdover.resolve())
    names = arguments.cases or reports
    results = [check(name, **reports[name], holdover=holdover) for name in names]
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()

"""Scores holdover's automatic rules on the buggy and correct systems of tests/scorecard/cases.toml.

Exits with 1 if a case has an error, or a worse result than in tests/scorecard/results.toml.
"""

import argparse
import os
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from fnmatch import fnmatchcase
from pathlib import Path

from grading import Observation
from manifest import HERE, ROOT, Case, Result, parse
from observing import run_exact_faults, sweep
from project import CaseError, install
from scores import Score, read_records, record, summary, to_json

RECORDS = HERE / "results.toml"
RUNS = 60
RUNS_WITH_RULES = 200
SHARES = 12


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("expected at least 1")
    return int(text)


def argument_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog=".ci/scorecard", description=__doc__)
    add = parser.add_argument
    add("cases", nargs="*", metavar="CASE", help="a name or a pattern such as 'c-*'; default: all")
    add("--only", choices=["bugs", "correct"], help="one kind of case")
    add(
        "--holdover", default=str(ROOT / "target/debug/holdover"), metavar="PATH", help="the binary"
    )
    add("--share", type=int, metavar="NUMBER", help="a twelfth of the cases; the next has others")
    add("--jobs", "-j", type=positive, default=len(os.sched_getaffinity(0)), help="cases at once")
    add("--with-rules", action="store_true", help="keep the explicit rules, which prove the bugs")
    add("--record", action="store_true", help="accept the results, and write them to results.toml")
    add("--json", type=Path, metavar="FILE", help="write each result, digest, finding and report")
    add("--full", action="store_true", help="sweep, instead of injecting the exact faults")
    add("--first-seed", type=int, help="of each sweep; default: 0")
    add = parser.add_mutually_exclusive_group().add_argument
    add(
        "--runs",
        type=positive,
        help=f"of each sweep; default: {RUNS}, or {RUNS_WITH_RULES} with rules",
    )
    add(
        "--depth",
        choices=["quick", "effects", "workload", "all"],
        help="sweep every core fault to this depth",
    )
    return parser


def check_arguments(arguments: argparse.Namespace) -> None:
    has_sweep_option = arguments.runs or arguments.depth or arguments.first_seed
    if has_sweep_option and (arguments.record or not arguments.full):
        raise ValueError("--runs, --depth and --first-seed need --full, and cannot be recorded")
    if arguments.json and not arguments.json.parent.is_dir():
        raise ValueError(f"--json: {arguments.json.parent} is not a directory")
    if not (holdover := shutil.which(arguments.holdover)):
        raise ValueError(f"{arguments.holdover} is not an executable; build it, or set --holdover")
    arguments.holdover = os.path.abspath(holdover)


def node_version() -> int:
    return int(subprocess.check_output(["node", "-p", "parseInt(process.versions.node)"]))


def reason_to_omit(case: Case, arguments: argparse.Namespace) -> str | None:
    if arguments.with_rules and not case.proof:
        return "they have no explicit rule"
    if arguments.full and not case.full:
        return "they are correct only under their exact faults"
    if not arguments.full and not case.quick and not (arguments.with_rules and case.report):
        return "they need --full"
    if case.node and node_version() < case.node:
        return f"they need Node {case.node}"
    return None


def select(cases: list[Case], arguments: argparse.Namespace) -> list[Case]:
    patterns = arguments.cases or ["*"]
    for pattern in patterns:
        if not any(fnmatchcase(case.name, pattern) for case in cases):
            raise ValueError(f"no case of tests/scorecard/cases.toml matches {pattern}")
    selected = []
    omitted: dict[str, list[str]] = {}
    for case in cases:
        if not any(fnmatchcase(case.name, pattern) for pattern in patterns):
            continue
        if arguments.only and case.is_correct != (arguments.only == "correct"):
            continue
        if reason := reason_to_omit(case, arguments):
            omitted.setdefault(reason, []).append(case.name)
        else:
            selected.append(case)
    for reason, names in omitted.items():
        print(f"Not run, because {reason} ({len(names)}): {', '.join(names)}\n")
    if arguments.share is not None:
        share = arguments.share % SHARES
        count = len(selected)
        selected = selected[share::SHARES]
        print(f"Running {len(selected)} of {count} cases; repeat them with --share {share}\n")
    if not selected:
        raise ValueError("no case is left to run")
    return selected


def observe(case: Case, arguments: argparse.Namespace) -> Observation:
    project = install(case, arguments.holdover, arguments.with_rules)
    if not arguments.full:
        return run_exact_faults(case, project)
    runs = arguments.runs or (RUNS_WITH_RULES if arguments.with_rules else RUNS)
    length = f"--depth={arguments.depth}" if arguments.depth else f"--seeds={runs}"
    return sweep(case, project, [length, f"--first-seed={arguments.first_seed or 0}"])


def score_case(case: Case, recorded: Result | None, arguments: argparse.Namespace) -> Score:
    if arguments.with_rules:
        # An automatic rule may end the run before the explicit one is checked.
        case = replace(case, rules=[case.proof, *case.rules], site="")
    else:
        case = replace(case, report=[])
    if recorded is None and not arguments.full:
        recorded = Result(case.right)
    began = time.monotonic()
    try:
        observation = observe(case, arguments)
    except (CaseError, OSError) as error:
        observation = Observation(error=str(error))
    return Score(case, observation, recorded, time.monotonic() - began)


def main() -> int:
    parser = argument_parser()
    arguments = parser.parse_intermixed_args()
    form = "full" if arguments.full else "quick"
    if arguments.with_rules:
        form += "-with-rules"
    try:
        check_arguments(arguments)
        cases = select(parse((HERE / "cases.toml").read_text()), arguments)
        records = read_records(RECORDS).get(form, {})
    except (TypeError, ValueError) as error:
        parser.error(str(error))

    scores = []
    with ThreadPoolExecutor(arguments.jobs) as pool:
        for score in pool.map(
            lambda case: score_case(case, records.get(case.name), arguments), cases
        ):
            print(score.line(), flush=True)
            scores.append(score)
    print("", *summary(scores), sep="\n")
    if arguments.json:
        arguments.json.write_text(to_json(scores))
    if arguments.record:
        record(RECORDS, form, scores)
        return int(any(score.result == Result.ERROR for score in scores))
    if any(score.change and score.result != Result.ERROR for score in scores):
        print("To accept these changes, add --record.")
    return int(not all(score.is_acceptable for score in scores))


if __name__ == "__main__":
    sys.exit(main())

"""Turns what holdover has said about a case into a result, and compares results. No I/O."""

from dataclasses import dataclass, field
from enum import StrEnum

from manifest import Case, Result

REPORT_LINES_MAX = 60

# These findings mean that the simulation has broken down, so they are no verdict on a case.
BREAKDOWNS = {"panic", "hang", "stuck", "out-of-steps", "out-of-memory"}

# Bugs and correct systems share this scale, but only `not-checked` and `error` apply to both.
RANKS = {
    Result.FOUND: 4,
    Result.PASSED: 4,
    Result.UNDECIDED: 3,
    Result.NOT_CHECKED: 2,
    Result.MISSED: 1,
    Result.WRONG_CAUSE: 1,
    Result.FALSE_ALARM: 1,
    Result.ERROR: 0,
}


class Change(StrEnum):
    BETTER = "better"
    DIFFERENT = "different"
    WORSE = "WORSE"


@dataclass
class Failure:
    rule: str
    explanation: str
    site: str | None = None
    # Only a sweep has these two, because it chooses its own faults.
    fault_kinds: list[str] | None = None
    run: int | None = None


@dataclass
class Observation:
    """What one run or one sweep has reported."""

    digest: str = ""
    failures: list[Failure] = field(default_factory=list)
    # The ids of the outcomes that need review.
    outcomes: list[str] = field(default_factory=list)
    # Those of them that only say what was not checked are listed here instead.
    gaps: list[str] = field(default_factory=list)
    # Whether holdover has withheld its pass for lack of evidence.
    is_incomplete: bool = False
    # The report, with its outcomes and notes. It is only for readers.
    text: list[str] = field(default_factory=list)
    cpu_s: float | None = None
    error: str | None = None


def has_right_cause(case: Case, failure: Failure) -> bool:
    if failure.rule not in case.rules:
        return False
    # As in `[[known]]`, `UPDATE jobs` also names `UPDATE jobs SET state`.
    if case.site and not f"{failure.site} ".startswith(f"{case.site} "):
        return False
    if case.causes and failure.fault_kinds is not None:
        return any(kind in case.causes for kind in failure.fault_kinds)
    return True


def first_find(case: Case, observation: Observation) -> Failure | None:
    finds = (failure for failure in observation.failures if has_right_cause(case, failure))
    return next(finds, None)


def grade(case: Case, observation: Observation) -> Result:
    if observation.error or any(failure.rule in BREAKDOWNS for failure in observation.failures):
        return Result.ERROR
    if case.is_correct:
        if observation.failures:
            return Result.FALSE_ALARM
        return Result.NOT_CHECKED if observation.is_incomplete else Result.PASSED
    if first_find(case, observation):
        return Result.FOUND
    if observation.failures:
        return Result.WRONG_CAUSE
    if observation.outcomes:
        return Result.UNDECIDED
    return Result.NOT_CHECKED if observation.is_incomplete else Result.MISSED


def compare(recorded: Result, result: Result) -> Change | None:
    if result == recorded:
        return None
    if RANKS[result] == RANKS[recorded]:
        return Change.DIFFERENT
    return Change.BETTER if RANKS[result] > RANKS[recorded] else Change.WORSE


def report_problem(report: str, decisive_lines: list[str]) -> str | None:
    if (length := len(report.splitlines())) > REPORT_LINES_MAX:
        return f"the report has {length} lines"
    rest = " ".join(report.split())
    for line in decisive_lines:
        _, found, rest = rest.partition(line)
        if not found:
            return f"a line of the report is missing or out of order: {line}"
    return None

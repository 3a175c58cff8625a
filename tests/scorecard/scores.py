"""The scores of cases: their lines, their totals, and the results on record."""

import json
import tomllib
from collections import Counter
from dataclasses import asdict, dataclass
from pathlib import Path
from statistics import geometric_mean, median

from grading import Change, Observation, compare, first_find, grade
from manifest import Case, Result

RECORDS_HEADER = (
    "# The latest accepted result of each case. `.ci/scorecard --record` writes this file.\n"
)

BUG_TOTALS = {
    Result.FOUND: "found",
    Result.UNDECIDED: "with only an outcome",
    Result.NOT_CHECKED: "not checked",
    Result.MISSED: "missed",
    Result.WRONG_CAUSE: "failed for another cause",
}
CORRECT_TOTALS = {
    Result.PASSED: "passed",
    Result.NOT_CHECKED: "not checked",
    Result.FALSE_ALARM: "with a false alarm",
}


@dataclass(frozen=True)
class Score:
    case: Case
    observation: Observation
    recorded: Result | None
    wall_s: float

    @property
    def result(self) -> Result:
        return grade(self.case, self.observation)

    @property
    def change(self) -> Change | None:
        return None if self.recorded is None else compare(self.recorded, self.result)

    @property
    def is_acceptable(self) -> bool:
        return self.result != Result.ERROR and self.change != Change.WORSE

    def line(self) -> str:
        line = f"{self.case.name:<44}{self.result:<18}{self.wall_s:6.1f} s"
        if self.observation.error:
            return f"{line}  {self.observation.error}"
        if self.observation.failures:
            failure = first_find(self.case, self.observation) or self.observation.failures[0]
            line += f"  {failure.rule}"
            if failure.site:
                line += f" at {failure.site}"
            if failure.run:
                line += f" in run {failure.run}; {self.observation.cpu_s} CPU s"
        elif to_review := self.observation.outcomes + self.observation.gaps:
            line += f"  to review: {' '.join(to_review)}"
        return line


def totals(title: str, scores: list[Score], labels: dict[Result, str]) -> str:
    counts = Counter(score.result for score in scores)
    parts = [f"{counts[result]} {label}" for result, label in labels.items()]
    return f"{title} ({len(scores)}): {', '.join(parts)}"


def cost(title: str, values: dict[str, float]) -> str:
    worst = max(values, key=lambda name: values[name])
    mean = geometric_mean(values.values())
    return f"{title} to a find: geometric mean {mean:.1f}, worst {values[worst]:g} ({worst})"


def costs(scores: list[Score]) -> list[str]:
    runs: dict[str, float] = {}
    cpu_s: dict[str, float] = {}
    for score in scores:
        find = first_find(score.case, score.observation)
        if score.result == Result.FOUND and find and find.run and score.observation.cpu_s:
            runs[score.case.name] = find.run
            cpu_s[score.case.name] = score.observation.cpu_s
    return [cost("Runs", runs), cost("CPU seconds", cpu_s)] if runs else []


def burden(correct: list[Score]) -> list[str]:
    """A correct system may rightly have outcomes, but each costs its user a decision."""
    counts = [len(score.observation.outcomes + score.observation.gaps) for score in correct]
    if not any(counts):
        return []
    systems = sum(count > 0 for count in counts)
    line = f"Outcomes of correct systems: {sum(counts)} in {systems} systems"
    return [f"{line}; median {median(counts):g}, most {max(counts)}"]


def summary(scores: list[Score]) -> list[str]:
    bugs = [score for score in scores if not score.case.is_correct]
    correct = [score for score in scores if score.case.is_correct]
    lines = [totals("Bugs", bugs, BUG_TOTALS), totals("Correct systems", correct, CORRECT_TOTALS)]
    lines += costs(bugs) + burden(correct)
    for score in scores:
        if score.result == Result.ERROR:
            lines.append(f"ERROR: {score.case.name}")
        elif score.recorded is None:
            lines.append(f"no record: {score.case.name}: {score.result}")
        elif score.change:
            lines.append(f"{score.change}: {score.case.name}: {score.recorded} -> {score.result}")
    return lines


def to_json(scores: list[Score]) -> str:
    """Omits wall times, so that two files of the quick form can be compared with `diff`."""
    cases = {
        score.case.name: {"result": score.result, **asdict(score.observation)} for score in scores
    }
    return json.dumps(cases, indent=2) + "\n"


def read_records(file: Path) -> dict[str, dict[str, Result]]:
    return {
        form: {name: Result(result) for name, result in results.items()}
        for form, results in tomllib.loads(file.read_text()).items()
    }


def record(file: Path, form: str, scores: list[Score]) -> None:
    """Keeps the records of the cases that did not run, or had an error."""
    records = read_records(file)
    for score in scores:
        if score.result != Result.ERROR:
            records.setdefault(form, {})[score.case.name] = score.result
    text = RECORDS_HEADER
    for title, results in records.items():
        text += f"\n[{title}]\n"
        text += "".join(f'"{name}" = "{result}"\n' for name, result in sorted(results.items()))
    file.write_text(text)

#!/usr/bin/env -S python3 -B
"""Tests the scorecard's own decisions, without holdover."""

import io
import tempfile
import tomllib
import unittest
from contextlib import redirect_stdout
from dataclasses import replace
from pathlib import Path

from grading import Change, Failure, Observation, compare, grade, report_problem
from main import argument_parser, select
from manifest import HERE, Case, Result, parse
from observing import NO_RIVAL, check_exit, decode_run, decode_sweep
from project import CaseError, system_text
from scores import Score, costs, read_records, record, summary

BUG = Case("bug", Result.FOUND, rules=["effect-once"], site="POST /charges", causes=["kill"])
CORRECT = Case("correct", Result.PASSED)
FIND = Failure("effect-once", "Charged twice.", site="POST /charges")


def plan(finding: str) -> str:
    return f'[expected]\nfinding = "{finding}"\nexplanation = "Why."\ndigest = "ab"'


class Selection(unittest.TestCase):
    def test_twelve_consecutive_shares_have_each_case_once(self) -> None:
        cases = parse((HERE / "cases.toml").read_text())

        def names(*flags: str) -> list[str]:
            with redirect_stdout(io.StringIO()):
                return [case.name for case in select(cases, argument_parser().parse_args(flags))]

        shared = [name for share in range(7, 19) for name in names("--share", str(share))]
        self.assertCountEqual(shared, names())


class Grading(unittest.TestCase):
    def test_each_observation_of_a_bug_and_of_a_correct_system(self) -> None:
        for observation, of_bug, of_correct in [
            (Observation(), "missed", "passed"),
            (Observation(failures=[FIND]), "found", "false-alarm"),
            (Observation(outcomes=["3fa91c"]), "undecided", "passed"),
            (Observation(is_incomplete=True), "not-checked", "not-checked"),
            (Observation(error="timed out"), "error", "error"),
            (Observation(failures=[FIND, Failure("hang", "")]), "error", "error"),
        ]:
            with self.subTest(observation):
                self.assertEqual(grade(BUG, observation), of_bug)
                self.assertEqual(grade(CORRECT, observation), of_correct)

    def test_a_find_needs_its_rule_site_and_fault(self) -> None:
        others = [
            replace(FIND, rule="same-data"),
            replace(FIND, site="POST /charges/refund"),
            replace(FIND, site=None),
            replace(FIND, fault_kinds=["freeze"]),
            replace(FIND, fault_kinds=[]),
        ]
        self.assertEqual(grade(BUG, Observation(failures=others)), Result.WRONG_CAUSE)
        find = replace(FIND, site="POST /charges #2b8ecb", fault_kinds=["freeze", "kill"])
        self.assertEqual(grade(BUG, Observation(failures=[*others, find])), Result.FOUND)

    def test_results_are_ordered(self) -> None:
        for order in [
            "found undecided not-checked missed error",
            "passed not-checked false-alarm error",
        ]:
            results = [Result(word) for word in order.split()]
            for index, better in enumerate(results):
                self.assertIsNone(compare(better, better))
                for worse in results[index + 1 :]:
                    self.assertEqual(compare(better, worse), Change.WORSE)
                    self.assertEqual(compare(worse, better), Change.BETTER)
        self.assertEqual(compare(Result.MISSED, Result.WRONG_CAUSE), Change.DIFFERENT)

    def test_a_report_is_short_and_has_its_lines_in_order(self) -> None:
        self.assertIsNone(report_problem("first\n   line\nsecond", ["first line", "second"]))
        self.assertIsNotNone(report_problem("second\nfirst", ["first", "second"]))
        self.assertEqual(report_problem("line\n" * 61, []), "the report has 61 lines")


class Decoding(unittest.TestCase):
    def test_verdicts_of_a_run(self) -> None:
        for output, finding, result in [
            ("HOLDS a: 1 run", "none", "missed"),
            ("UNDECIDED a: not checked", "none", "not-checked"),
            ("REVIEW 3fa91c: the outcome of 1 run\nUNDECIDED a: 1 outcome", "none", "undecided"),
            ("REVIEW 3fa91c: 1 run\n  Not checked: a run\nUNDECIDED a: 1", "none", "not-checked"),
            ("FAILS a: effect-once is broken", "effect-once", "found"),
        ]:
            observation = decode_run(output, plan(finding))
            self.assertEqual(grade(replace(BUG, site=""), observation), result)

    def test_a_run_that_proves_nothing_is_an_error(self) -> None:
        for output, saved_plan in [
            ("NOT INJECTED: kill web\nUNDECIDED a: a fault", None),
            ("NOT INJECTED: kill web\nFAILS a: effect-once is broken", plan("effect-once")),
            ("STOPPED a: the run was interrupted", None),
            ("FAILS a: the run is nondeterministic", plan("none")),
            ("FAILS a: the run is nondeterministic", plan("effect-once")),
            (f"warning: a race was not judged, because {NO_RIVAL}\nHOLDS a: 1 run", plan("none")),
            ("", plan("none")),
        ]:
            with self.subTest(output), self.assertRaises(CaseError):
                decode_run(output, saved_plan)

    def test_invalid_input_a_panic_and_a_timeout_are_errors(self) -> None:
        for code in [2, 101, 137, -9]:
            with self.subTest(code), self.assertRaises(CaseError):
                check_exit(code, "")

    def test_a_sweep_that_only_ran_out_of_runs_has_missed_its_bug(self) -> None:
        def result(verdict: str, tried: int, shortfall: str | None = None) -> Result:
            lists = ["divergences", "failures", "warnings", "caveats"]
            report: dict[str, object] = {key: [] for key in lists}
            report.update(digest="ab", verdict=verdict, shortfall=shortfall)
            report["outcomes"] = {"open": []}
            report["core_faults"] = {"tried": tried, "total": 9}
            return grade(BUG, decode_sweep(report, 1.0))

        self.assertEqual(result("partial", 5), Result.MISSED)
        self.assertEqual(result("partial", 9), Result.NOT_CHECKED)
        self.assertEqual(result("fails", 5, "not checked"), Result.NOT_CHECKED)
        self.assertRaises(CaseError, result, "stopped", 5)


class Scores(unittest.TestCase):
    def test_only_an_error_or_a_worse_result_fails(self) -> None:
        self.assertTrue(Score(BUG, Observation(), Result.MISSED, 0).is_acceptable)
        self.assertTrue(Score(BUG, Observation(failures=[FIND]), Result.MISSED, 0).is_acceptable)
        self.assertFalse(Score(BUG, Observation(error="crashed"), None, 0).is_acceptable)
        lost = Score(BUG, Observation(), Result.FOUND, 0)
        self.assertFalse(lost.is_acceptable)
        self.assertIn("WORSE: bug: found -> missed", summary([lost]))

    def test_costs_are_those_of_finds(self) -> None:
        def score(name: str, failures: list[Failure], cpu_s: float) -> Score:
            return Score(replace(BUG, name=name), Observation("", failures, cpu_s=cpu_s), None, 0)

        scores = [
            score("a", [replace(FIND, run=2)], 9),
            score("b", [replace(FIND, run=8)], 1),
            score("c", [], 100),
        ]
        runs, cpu = costs(scores)
        self.assertEqual(runs, "Runs to a find: geometric mean 4.0, worst 8 (b)")
        self.assertEqual(cpu, "CPU seconds to a find: geometric mean 3.0, worst 9 (a)")

    def test_recording_keeps_other_forms_and_omits_errors(self) -> None:
        crashed = Score(CORRECT, Observation(error="crashed"), None, 0)
        with tempfile.TemporaryDirectory() as directory:
            file = Path(directory, "results.toml")
            file.write_text('quick.correct = "passed"\nfull.bug = "found"')
            record(file, "quick", [Score(BUG, Observation(), None, 0), crashed])
            records = read_records(file)
        self.assertEqual(records["quick"], {"bug": "missed", "correct": "passed"})
        self.assertEqual(records["full"], {"bug": "found"})


class Manifest(unittest.TestCase):
    def test_mistakes_are_named(self) -> None:
        for keys, message in [
            ('right = "passed", fault = []', "unknown key `fault`"),
            ('right = "passed", faults = "kill web"', "`faults` must be a list"),
            ('right = "missed"', "`right` must be"),
            ('right = "found", faults = []', "needs `rules`"),
            ('right = "passed"', "add `faults`"),
        ]:
            with self.assertRaisesRegex((TypeError, ValueError), message):
                parse(f"cases.a = {{ {keys} }}")

    def test_each_system_has_its_proof_and_is_scored_without_rules(self) -> None:
        for case in parse((HERE / "cases.toml").read_text()):
            with self.subTest(case.name):
                self.assertNotIn("rules", tomllib.loads(system_text(case, with_rules=False)))
                if case.proof:
                    rules = tomllib.loads(system_text(case, with_rules=True))["rules"]
                    self.assertIn(case.proof, [rule["name"] for rule in rules])

    def test_no_case_with_a_record_is_dropped(self) -> None:
        cases = parse((HERE / "cases.toml").read_text())
        records = read_records(HERE / "results.toml")
        self.assertEqual(set(records["quick"]), {case.name for case in cases if case.quick})
        for results in records.values():
            self.assertLessEqual(set(results), {case.name for case in cases})


if __name__ == "__main__":
    unittest.main()

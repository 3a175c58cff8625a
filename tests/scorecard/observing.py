"""Runs a case under its exact faults, or sweeps it, and decodes holdover's output."""

import json
import os
import re
import subprocess
import tempfile
import tomllib
from pathlib import Path
from typing import IO, Any

from grading import Failure, Observation, report_problem
from manifest import Case
from project import CaseError, Project

RUN_TIMEOUT_S = 600
SWEEP_TIMEOUT_S = 7200

# The replica that takes a job depends on the runtime's version, so both are tried.
REPLICAS = [("worker-1", "worker-2"), ("worker-2", "worker-1")]

# `run` has no JSON output. Its saved plan has the finding, and these status lines have the rest.
VERDICT = re.compile(r"^(HOLDS|PARTIAL|UNDECIDED|FAILS) ", re.MULTILINE)
OUTCOME = re.compile(r"^REVIEW (\w+): .*\n(  Not checked: )?", re.MULTILINE)
DIVERGES = re.compile(r"^FAILS \S+: the run is nondeterministic", re.MULTILINE)
NOT_INJECTED = re.compile(r"^NOT INJECTED: .*", re.MULTILINE)
NO_RIVAL = "the workload has no other request or job with that number"

# A sweep's messages on standard error.
FOUND = re.compile(r"found (\S+) ")
CPU_TIME = re.compile(r"^CPU time: ([\d.]+) s", re.MULTILINE)


class NotInjected(CaseError):
    """Holdover has rejected the input, or a fault has had no effect."""


def start(
    project: Project, arguments: list[str], timeout_s: int, stdout: int | IO[bytes]
) -> subprocess.Popen[str]:
    environment = {**os.environ, **project.environment, "COLUMNS": "100"}
    # An expected failure must not become an annotation.
    environment.pop("GITHUB_ACTIONS", None)
    environment.pop("HOLDOVER_ACCEPT", None)
    return subprocess.Popen(
        ["timeout", "--foreground", "--signal=KILL", str(timeout_s), project.holdover, *arguments],
        cwd=project.directory,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=stdout,
        stderr=subprocess.PIPE,
        text=True,
    )


def check_exit(code: int, messages: str) -> None:
    if code == 2:
        raise NotInjected(f"holdover rejected its input:\n{messages}")
    if code not in (0, 1):
        raise CaseError(f"holdover crashed or timed out, with status {code}:\n{messages}")


def output_of(project: Project, *arguments: str) -> str:
    process = start(project, list(arguments), RUN_TIMEOUT_S, subprocess.PIPE)
    output, messages = process.communicate()
    check_exit(process.returncode, messages)
    return output


def decode_run(output: str, saved_plan: str | None) -> Observation:
    if missed := NOT_INJECTED.search(output):
        raise NotInjected(missed[0])
    if NO_RIVAL in " ".join(output.split()):
        raise NotInjected("the rival of a race does not exist")
    verdict = VERDICT.search(output)
    if verdict is None or saved_plan is None:
        raise CaseError(f"the run has no verdict or no saved plan:\n{output}")
    expected = tomllib.loads(saved_plan)["expected"]
    # An empty line separates the programs' output from the report.
    report = f"\n{output}".partition("\n\n")[2].splitlines()
    reviews = OUTCOME.findall(output)
    outcomes = [name for name, gap in reviews if not gap]
    observation = Observation(
        digest=expected["digest"],
        outcomes=outcomes,
        gaps=[name for name, gap in reviews if gap],
        is_incomplete=verdict[1] == "PARTIAL" or (verdict[1] == "UNDECIDED" and not outcomes),
        # The instructions name the binary, which differs between two builds.
        text=[line for line in report if not line.startswith("replay with: ")],
    )
    if expected["finding"] != "none":
        observation.failures.append(Failure(expected["finding"], expected["explanation"]))
    if (verdict[1] == "FAILS") != bool(observation.failures) or DIVERGES.search(output):
        raise CaseError(f"the run does not replay:\n{output}")
    return observation


def run(project: Project, faults: list[str], plan: str) -> Observation:
    file = project.directory / plan
    file.unlink(missing_ok=True)
    output = output_of(project, "run", f"--save={plan}", *(f"--fault={fault}" for fault in faults))
    return decode_run(output, file.read_text() if file.exists() else None)


def is_at_site(project: Project, faults: list[str], failure: Failure, site: str) -> bool:
    """A single run names no site, so this tests whether a `[[known]]` entry accepts its failure."""
    text = project.system_file.read_text()
    entry = f'[[known]]\nrule = "{failure.rule}"\nsite = {json.dumps(site)}\nreason = "Expected."'
    project.system_file.write_text(f"{text}\n{entry}\n")
    try:
        return failure not in run(project, faults, "seeds/known.toml").failures
    finally:
        project.system_file.write_text(text)


def run_with_replicas(case: Case, project: Project, worker: str, rival: str) -> Observation:
    def named(lines: list[str]) -> list[str]:
        return [line.replace("{worker}", worker).replace("{rival}", rival) for line in lines]

    faults = named(case.faults)
    plan = "seeds/exact.toml"
    observation = run(project, faults, plan)
    for failure in observation.failures:
        if case.is_correct or failure.rule not in case.rules:
            continue
        if case.site and is_at_site(project, faults, failure, case.site):
            failure.site = case.site
        if case.report:
            report = output_of(project, "replay", plan)
            if problem := report_problem(report, named(case.report)):
                raise CaseError(f"{problem}\n{report}")
    return observation


def run_exact_faults(case: Case, project: Project) -> Observation:
    has_replicas = any("{worker}" in fault for fault in case.faults)
    observations = []
    refusals = []
    for worker, rival in REPLICAS if has_replicas else REPLICAS[:1]:
        try:
            observation = run_with_replicas(case, project, worker, rival)
        except NotInjected as refusal:
            refusals.append(refusal)
            continue
        if observation.failures:
            return observation
        observations.append(observation)
    if not observations:
        raise refusals[0]
    return max(observations, key=lambda one: len(one.outcomes))


def fault_kinds(saved_plan: str) -> list[str]:
    return list(tomllib.loads(saved_plan)["expected"]["fault_kinds"])


def is_gap(outcome: dict[str, Any]) -> bool:
    change = outcome["differences"][0]["change"]
    return isinstance(change, dict) and "unchecked" in change


def decode_sweep(report: dict[str, Any], cpu_s: float) -> Observation:
    if report["divergences"] or report["verdict"] == "stopped":
        raise CaseError("the sweep diverged or was interrupted")
    failures = [
        Failure(
            rule=failure["finding"],
            explanation=failure["explanation"],
            site=failure["site"],
            # Only the first failure of each class has a plan.
            fault_kinds=fault_kinds(Path(failure["saved"]).read_text()) if failure["saved"] else [],
            run=failure["first_failing_run"],
        )
        for failure in report["failures"]
    ]
    # A limit on the runs also makes a sweep partial, which says nothing about its checks.
    core = report["core_faults"]
    has_blind_spot = report["verdict"] == "partial" and core["tried"] == core["total"]
    outcomes = report["outcomes"]["open"]
    gaps = [outcome["id"] for outcome in outcomes if is_gap(outcome)]
    lacks_evidence = report["shortfall"] is not None and report["verdict"] != "undecided"
    return Observation(
        digest=report["digest"],
        failures=failures,
        outcomes=[outcome["id"] for outcome in outcomes if not is_gap(outcome)],
        gaps=gaps,
        is_incomplete=lacks_evidence or has_blind_spot or bool(gaps),
        text=[*map(json.dumps, outcomes), *report["warnings"], *report["caveats"]],
        cpu_s=cpu_s,
    )


def sweep(case: Case, project: Project, flags: list[str]) -> Observation:
    """Stops at a bug's own rule and site, or at any failure of a correct system."""
    with tempfile.TemporaryFile() as report:
        arguments = ["sweep", *flags, f"--save={project.directory / 'seeds'}"]
        arguments += ["--jobs=1", "--json", "--no-shrink", "--hang-after=120"]
        messages = ""
        is_stopping = False
        with start(project, arguments, SWEEP_TIMEOUT_S, report) as process:
            for line in process.stderr or []:
                messages += line
                found = FOUND.match(line)
                # A second signal would end the sweep without a report.
                if found is None or is_stopping:
                    continue
                if case.is_correct or (found[1] in case.rules and case.site in line):
                    process.terminate()
                    is_stopping = True
        check_exit(process.returncode, messages)
        report.seek(0)
        text = report.read()
        cpu_time = CPU_TIME.search(messages)
        if not text or cpu_time is None:
            raise CaseError(f"the sweep has no report:\n{messages}")
        return decode_sweep(json.loads(text), float(cpu_time[1]))

#!/usr/bin/env python3
"""Measures sweeps of programs and isolated hosts with several builds, side by side.

CPU time is that of the whole machine, which must be idle. Preparation ends when the sweep
draws its progress bar. Each ratio says how many times better a build is than the first.

A BUILD is the path of a holdover executable, optionally followed by flags for its sweeps, as
one argument: "target/release/holdover --no-boot-images". The world `isolated` needs the
example `ledger` of holdover-cli, in `examples` beside the executable.
"""

import argparse
import json
import os
import pty
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import termios
import time
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import Any

HERE = Path(__file__).resolve().parent
EXAMPLES = HERE.parents[3] / "examples/programs"

# The directory of each world's fixed.toml, and its default number of runs.
WORLDS: dict[str, tuple[Path | None, int]] = {
    "postgres-worker": (EXAMPLES / "postgres-worker", 96),
    "mcp-redis": (EXAMPLES / "mcp-redis", 96),
    "heavy": (HERE / "heavy", 48),
    "isolated": (None, 600),
}

PROGRESS_BAR = re.compile(rb"runs [^\r\n]* \d+/\d+ ")
DIGEST_CHARS = 64


@dataclass(frozen=True)
class Clocks:
    cpu_s: float
    wall_s: float

    @staticmethod
    def now() -> "Clocks":
        # Idle time is exact, whereas most kernels only sample the busy states at each tick.
        lines = Path("/proc/stat").read_text().splitlines()
        wall_s = time.monotonic()
        cores = sum(line.startswith("cpu") for line in lines) - 1
        idle, waiting, _, _, stolen = map(int, lines[0].split()[4:9])
        return Clocks(cores * wall_s - (idle + waiting + stolen) / os.sysconf("SC_CLK_TCK"), wall_s)

    def since(self, start: "Clocks") -> "Clocks":
        return Clocks(self.cpu_s - start.cpu_s, self.wall_s - start.wall_s)


@dataclass(frozen=True)
class Sweep:
    preparation: Clocks
    runs: Clocks
    # The `finished` state of the shard format.
    results: dict[str, Any]

    def digests(self) -> list[str]:
        text = self.results["run_digests"]["list"]
        return [text[at : at + DIGEST_CHARS] for at in range(0, len(text), DIGEST_CHARS)]

    def runs_by_fault(self) -> dict[str, int]:
        kinds = self.results["counts"]["faults"]["kinds"]
        return {kind: counts["runs"] for kind, counts in kinds.items()}


class Subject:
    """One build in one world."""

    def __init__(self, build: str, directory: Path | None, path: str, work: Path) -> None:
        self.build, self.work, self.directory = build, work, directory or work
        name, *self.flags = shlex.split(build)
        executable = Path(shutil.which(name) or name).absolute()
        self.executable = executable if directory else executable.parent / "examples/ledger"
        if not os.access(self.executable, os.X_OK):
            sys.exit(f"{self.executable} is not an executable; build it first")
        self.file = ["fixed.toml"] if directory else []
        self.environment = {**os.environ, "PATH": path, "TERM": "xterm"}
        self.sweeps: dict[int, list[Sweep]] = {1: [], 2: []}

    def sweep(self, runs: int, jobs: int) -> Sweep:
        # The result of a shard lists each run's digest.
        command = [str(self.executable), "sweep", *self.file, f"--seeds={runs}", f"--jobs={jobs}"]
        command += ["--shard=1/1", "--json", "--no-shrink", *self.flags]
        command += ["--save", tempfile.mkdtemp(dir=self.work)]
        screen, terminal = pty.openpty()
        termios.tcsetwinsize(terminal, (24, 200))
        with tempfile.TemporaryFile() as report, open(screen, "rb", buffering=0) as messages:
            start, first_run, shown = Clocks.now(), None, b""
            process = subprocess.Popen(
                command, cwd=self.directory, env=self.environment, stdout=report, stderr=terminal
            )
            os.close(terminal)
            try:
                while chunk := messages.read(4096):
                    shown = shown[-4096:] + chunk
                    if not first_run and PROGRESS_BAR.search(shown):
                        first_run = Clocks.now()
            except OSError:
                pass  # A terminal reports its end as an error.
            status, end = process.wait(), Clocks.now()
            report.seek(0)
            text = report.read()
        if status not in (0, 1) or not first_run:
            sys.exit(
                f"{shlex.join(command)} exited with {status}:\n{shown.decode(errors='replace')}"
            )
        results = json.loads(json.loads(text)["shard_data"])["state"]["finished"]
        if results["counts"]["runs"] != runs or results["failures"]:
            # The report of a failure costs further runs.
            sys.exit(f"{shlex.join(command)} found a failure:\n{shown.decode(errors='replace')}")
        sweep = Sweep(first_run.since(start), end.since(first_run), results)
        print(
            f"  {self.build} -j{jobs}: preparation {sweep.preparation.cpu_s:.2f} CPU s, "
            f"{runs} runs {sweep.runs.cpu_s:.2f} CPU s in {sweep.runs.wall_s:.2f} s",
            file=sys.stderr,
        )
        return sweep


def report(runs: int, subjects: list[Subject]) -> None:
    def row(title: str, values: list[float], power: int = 0) -> None:
        """`power` is 1 if more is better, -1 if less is, and 0 for no ratio."""
        cells = [f"{value:.4g}" for value in values]
        for index, value in enumerate(values):
            if index and power and min(value, values[0]) > 0:
                cells[index] += f" ({(value / values[0]) ** power:.2f}x)"
        print(f"| {title} | {' | '.join(cells)} |")

    print(f"| {runs} runs | {' | '.join(subject.build for subject in subjects)} |")
    print("| --- " * (len(subjects) + 1) + "|")
    ones = [subject.sweeps[1] for subject in subjects]
    row("Preparation, CPU s", [median(s.preparation.cpu_s for s in one) for one in ones], -1)
    row("Preparation, wall s", [median(s.preparation.wall_s for s in one) for one in ones], -1)
    row("Runs per CPU second", [runs / median(s.runs.cpu_s for s in one) for one in ones], 1)
    totals = [median(s.preparation.cpu_s + s.runs.cpu_s for s in one) for one in ones]
    row("Whole sweep, CPU s", totals, -1)
    twos = [subject.sweeps[2] for subject in subjects]
    if all(twos):
        walls = [median(s.preparation.wall_s for s in two) for two in twos]
        row("Preparation with two jobs, wall s", walls, -1)
        speedups = [
            median(a.runs.wall_s / b.runs.wall_s for a, b in zip(one, two, strict=True))
            for one, two in zip(ones, twos, strict=True)
        ]
        row("Speedup of the runs with two jobs", speedups)

    # Builds choose their own plans, so these rows show how comparable their work was.
    sweeps = [one[0] for one in ones]
    row("Runs with faults", [sweep.results["counts"]["runs_with_faults"] for sweep in sweeps])
    faults = [sweep.runs_by_fault() for sweep in sweeps]
    row("Fault kinds injected, summed over runs", [sum(kinds.values()) for kinds in faults])
    shared = [sum(min(n, faults[0].get(kind, 0)) for kind, n in kinds.items()) for kinds in faults]
    row("Of those, also in the first build", [*shared])
    digests = set(sweeps[0].digests())
    equal = [sum(digest in digests for digest in sweep.digests()) for sweep in sweeps]
    row("Runs with a digest of the first build", [*equal])
    for subject in subjects:
        if len({sweep.results["digest"] for sweep in subject.sweeps[1] + subject.sweeps[2]}) > 1:
            sys.exit(f"the sweeps of {subject.build} have different digests")
    print(flush=True)


def search_path(python: str) -> str:
    """A PATH on which `python3` and `node` are the interpreters, without a version manager's shim."""
    queries = [[python, "-c", "import sys; print(sys.executable)"]]
    if shutil.which("node"):
        queries.append(["node", "-p", "process.execPath"])
    found = [Path(subprocess.check_output(query, text=True).strip()).parent for query in queries]
    return os.pathsep.join([*map(str, found), os.environ["PATH"]])


def world_and_runs(text: str) -> tuple[str, int]:
    name, _, runs = text.partition("=")
    if name not in WORLDS or runs and not (runs.isdecimal() and int(runs) > 0):
        raise argparse.ArgumentTypeError(f"expected one of {', '.join(WORLDS)}, or NAME=RUNS")
    return name, int(runs or WORLDS[name][1])


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("builds", nargs="+", metavar="BUILD")
    parser.add_argument(
        "--world",
        action="append",
        type=world_and_runs,
        metavar="NAME[=RUNS]",
        help=f"repeatable; the default is all of {', '.join(WORLDS)}",
    )
    parser.add_argument("--rounds", type=int, default=1, help="report the median of this many")
    parser.add_argument("--one-job", action="store_true", help="omit the sweeps with two jobs")
    parser.add_argument(
        "--no-warm-up", action="store_true", help="omit the first sweep, which fills the caches"
    )
    parser.add_argument(
        "--python", default="python3", help="an interpreter that has heavy/requirements.txt"
    )
    arguments = parser.parse_args()
    if arguments.rounds < 1:
        parser.error("--rounds must be at least 1")
    path = search_path(arguments.python)

    before = Clocks.now()
    time.sleep(1)
    if (busy := Clocks.now().since(before).cpu_s) > 0.1:
        print(f"warning: other work uses {busy:.1f} cores, and will be counted", file=sys.stderr)

    for name, runs in arguments.world or map(world_and_runs, WORLDS):
        print(f"## {name}\n", flush=True)
        directory = WORLDS[name][0]
        if (
            directory
            and (directory / "package.json").exists()
            and not (directory / "dist").exists()
        ):
            sys.exit(f"run `npm install && npm run build` in {directory} first")
        with tempfile.TemporaryDirectory() as work:
            subjects = [Subject(build, directory, path, Path(work)) for build in arguments.builds]
            for subject in [] if arguments.no_warm_up else subjects:
                subject.sweep(runs=1, jobs=2)
            for number in range(arguments.rounds):
                for jobs in [1] if arguments.one_job else [1, 2]:
                    for subject in subjects[:: -1 if number % 2 else 1]:
                        subject.sweeps[jobs].append(subject.sweep(runs, jobs))
            report(runs, subjects)


if __name__ == "__main__":
    main()

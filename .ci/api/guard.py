#!/usr/bin/env -S python3 -B
"""Fails if the published crates break the API of the last release, which `released.txt` lists."""

import argparse
import sys
from pathlib import Path

from listing import Lister, breaks, next_baseline, parse, render
from workspace import Workspace, WorkspaceError

HERE = Path(__file__).resolve().parent
BASELINE = HERE / "released.txt"


def main() -> int:
    """Returns 1 for a break, and 2 if the API cannot be listed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--release", metavar="NAME", help="if nothing is broken, add the current stable API to the baseline")
    release = parser.parse_args().release
    released = parse(BASELINE.read_text())
    try:
        workspace = Workspace(HERE.parent.parent, facade="holdover")
        current = Lister(workspace, released).facts()
    except WorkspaceError as error:
        print(f"error: {error}", file=sys.stderr)
        return 2
    if found := breaks(released, current):
        print(*found, sep="\n", file=sys.stderr)
        print('error: these changes break the released API; see "Release guard" in CONTRIBUTING.md', file=sys.stderr)
        return 1
    if release:
        baseline = render(next_baseline(workspace, released))
        BASELINE.write_text(f"# The public API of release {release}, from `guard.py --release`.\n{baseline}")
    print(f"the released API is intact: {len(released)} facts checked, {len(current - released)} new or exempt")
    return 0


if __name__ == "__main__":
    sys.exit(main())

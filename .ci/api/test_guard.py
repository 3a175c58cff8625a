#!/usr/bin/env -S python3 -B
"""Compares two versions of the crates in `fixture/`, where each module makes one change."""

import os
import re
import shutil
import tempfile
import unittest
from pathlib import Path

from listing import Lister, breaks, next_baseline, parse, render
from workspace import Workspace

FIXTURE = Path(__file__).with_name("fixture")

# An earlier baseline, which has hidden items.
EARLIER = parse("engine::breaks_hidden_item::f | fn()\nengine::hidden_earlier::S | struct")


def workspace(version):
    """Documents the fixture without the lines that end in the other version's marker."""
    other = {"old": "new", "new": "old"}[version]
    with tempfile.TemporaryDirectory() as directory:
        root = Path(shutil.copytree(FIXTURE, Path(directory, "fixture")))
        for file in [*root.glob("*/*.rs"), *root.glob("*/*.toml")]:
            file.write_text(re.sub(rf"(?m)^.*(//|#) {other}\n", "", file.read_text()))
        os.environ["CARGO_TARGET_DIR"] = str(root / "target")
        return Workspace(root, facade="facade")


class Guard(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.old = parse(render(next_baseline(workspace("old"), EARLIER)))
        cls.new = Lister(workspace("new"), cls.old).facts()
        cls.found = breaks(cls.old, cls.new)
        cls.subjects = [one.partition("\n")[0] for one in cls.found]

    def test_each_break_is_reported(self):
        cases = {name for file in FIXTURE.glob("*/*.rs") for name in re.findall(r"breaks_\w+", file.read_text())}
        self.assertGreater(len(cases), 30)
        self.assertEqual(cases, set(re.findall(r"breaks_\w+", " ".join(self.subjects))))

    def test_only_breaks_and_lost_features_are_reported(self):
        self.assertEqual(
            [one for one, subject in zip(self.found, self.subjects, strict=True) if "breaks_" not in subject],
            ["engine\n  was: feature default enables optional\n  now: absent", "engine\n  was: feature removed\n  now: absent"],
        )

    def test_a_changed_signature_is_shown(self):
        self.assertIn("engine::breaks_parameter::f\n  was: fn(u32)\n  now: fn(u64)", self.found)


if __name__ == "__main__":
    unittest.main()

//! Checklists as test assertions.

use std::fmt::Write as _;
use std::path::Path;

use super::{REPLAY, SWEEPS, cargo, fail, instructions, test_command};
use crate::accept::{Reviewer, Status};
use crate::report::accept::Saved;
use crate::report::checklist::terminal;
use crate::test_output::{TestProgress, print_report};

impl Reviewer {
    /// Runs the checklist, and prints its table.
    ///
    /// The run of each failing row is saved in `holdover/checklist-runs` under Cargo's target directory.
    /// `HOLDOVER_REPLAY=FILE` shows one instead of the table. A replay checks only the rules, so it may hold.
    ///
    /// # Panics
    ///
    /// Panics with the table unless the system [is accepted](crate::accept::Review::is_accepted), or if a workload is
    /// invalid.
    #[track_caller]
    pub fn assert_accepted(self) {
        SWEEPS.set(SWEEPS.get() + 1);
        if let Some(file) = std::env::var_os(REPLAY) {
            return self.sweep.assert_replays(Path::new(&file));
        }
        let progress = TestProgress::start(self.sweep.system.name(), "running the checklist");
        let review = self.run().unwrap_or_else(|error| fail(error));
        drop(progress);
        let mut report = terminal(&review, &Saved::new());
        for (number, row) in (1..).zip(&review.table.rows) {
            if let (Status::Fail, Some(example)) = (row.status, &row.example) {
                let mut saved = example.saved.clone();
                saved.record_test(&test_command());
                let file = saved.save(&cargo::target_directory().join("holdover/checklist-runs"));
                let _ = write!(report, "\nrow {number}: {}", instructions(&saved, file).1);
            }
        }
        assert!(review.is_accepted(), "{report}");
        print_report(report.trim_end());
    }
}

//! The length of a short sweep that the user has not chosen.

use std::time::Duration;

use holdover_harness::sweep::{Status, Sweep};

/// A system with few effects also gets other core faults and some random plans.
const RUNS_MIN: u64 = 40;

/// Bounds a default sweep by runs, so that its verdict does not depend on the machine's speed. Time
/// only limits the work on a sweep that has already failed.
#[derive(Clone, Copy)]
pub(crate) struct DefaultLimit {
    failing_search: Duration,
}

impl DefaultLimit {
    pub(crate) fn new(failing_search: Duration) -> Self {
        Self { failing_search }
    }

    /// Gives a sweep enough runs for the first plans of every effect.
    pub(crate) fn apply(sweep: Sweep) -> Sweep {
        let runs = sweep.first_plans_runs().max(RUNS_MIN);
        sweep.runs(runs)
    }

    /// Returns the time after which the search ends, once it has found a failure.
    pub(crate) fn search_time(self, status: &Status<'_>) -> Option<Duration> {
        (status.progress.failures > 0).then_some(self.failing_search)
    }

    /// Returns the seconds in which to shrink each failure.
    pub(crate) fn shrink_seconds(self) -> u64 {
        self.failing_search.as_secs() / 4
    }
}

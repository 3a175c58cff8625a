//! Options and progress reporting for repair.

use std::sync::atomic::AtomicBool;

use crate::check::{DEFAULT_MEMORY_MIB, Scope};
use crate::parallel;
use crate::trial::Trial;

/// Options for [`repair`](super::repair).
pub struct Options<'a> {
    /// The bounds within which a candidate must be safe. [`Scope::Portfolio`] also checks the small
    /// bounds, which refute candidates quickly.
    pub scope: Scope,
    /// Whether a repair must also be safe within the full portfolio.
    pub is_verified: bool,
    /// An optional simulation of each candidate that the model checker finds safe.
    pub trial: Option<Trial<'a>>,
    /// The maximum number of repairs to return.
    pub repairs_max: usize,
    /// The maximum number of settings that a repair may change.
    pub changes_max: usize,
    /// The number of parallel searches.
    pub threads: usize,
    /// The memory limit for each search.
    pub memory_mib_max: usize,
    /// Set this flag to stop early and return partial results.
    pub stop: Option<&'a AtomicBool>,
    /// Called as candidates are checked.
    pub progress: &'a (dyn Fn(Progress) + Sync),
}

impl Default for Options<'_> {
    fn default() -> Self {
        Self {
            scope: Scope::Small,
            is_verified: false,
            trial: None,
            repairs_max: 3,
            changes_max: 8,
            threads: parallel::cores(),
            memory_mib_max: DEFAULT_MEMORY_MIB,
            stop: None,
            progress: &|_| (),
        }
    }
}

/// The progress of a repair search.
#[derive(Clone, Debug)]
pub struct Progress {
    /// A short description of the current stage.
    pub stage: &'static str,
    /// The number of candidates decided, by a search or by an earlier counterexample.
    pub judged: u64,
    /// The number of queued candidates. More may be generated.
    pub waiting: usize,
    /// The number of changes in the current candidates.
    pub changes: usize,
    /// The number of repairs found so far.
    pub found: usize,
}

//! Options and progress reporting for ablation.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use crate::ablate::finding::Finding;
use crate::check::{DEFAULT_MEMORY_MIB, Scope};
use crate::design::change::Change;
use crate::design::setting::SettingSet;
use crate::parallel;
use crate::trial::Trial;

/// Options for [`ablate`](super::ablate).
pub struct Options<'a> {
    /// The bounds within which each change is checked.
    pub scope: Scope,
    /// Whether to test every pair of changes, instead of stopping once a covering safeguard is
    /// found.
    pub pairs: bool,
    /// An optional simulation of each change that the model checker finds safe.
    pub trial: Option<Trial<'a>>,
    /// The number of parallel searches.
    pub threads: usize,
    /// The memory limit for each search.
    pub memory_mib_max: usize,
    /// Set this flag to stop early and return partial results.
    pub stop: Option<&'a AtomicBool>,
    /// Called when a stage begins and after each completed item.
    pub progress: &'a (dyn Fn(Progress) + Sync),
}

impl Default for Options<'_> {
    fn default() -> Self {
        Self {
            scope: Scope::Portfolio,
            pairs: false,
            trial: None,
            threads: parallel::cores(),
            memory_mib_max: DEFAULT_MEMORY_MIB,
            stop: None,
            progress: &|_| (),
        }
    }
}

/// A callback for the finding of one change.
type OnFinding<'a> = &'a (dyn Fn(Change, &Finding) + Sync);

/// Further options for [`ablate_with`](super::ablate_with).
#[derive(Default)]
#[non_exhaustive]
pub struct Focus<'a> {
    /// The safeguards to remove; all if empty. With a selection, the search ends as soon as each of
    /// its changes has broken an invariant.
    pub settings: SettingSet,
    /// Called as soon as a change is classified, and again if simulation overrides that finding.
    pub on_finding: Option<OnFinding<'a>>,
}

impl Focus<'_> {
    pub(super) fn report(&self, change: Change, finding: &Finding) {
        if let Some(on_finding) = self.on_finding {
            on_finding(change, finding);
        }
    }
}

/// The progress of an ablation.
#[derive(Clone, Debug)]
pub struct Progress {
    /// A short description of the current stage.
    pub stage: &'static str,
    /// The number of completed items in this stage.
    pub done: usize,
    /// The total number of items in this stage.
    pub of: usize,
    /// The last completed item, or an empty string when a stage begins.
    pub what: String,
}

/// The progress counter of one stage.
pub(super) struct Stage<'a> {
    name: &'static str,
    of: usize,
    done: AtomicUsize,
    progress: &'a (dyn Fn(Progress) + Sync),
}

impl<'a> Stage<'a> {
    pub(super) fn new(name: &'static str, of: usize, options: &Options<'a>) -> Self {
        let stage = Self { name, of, done: AtomicUsize::new(0), progress: options.progress };
        stage.report(0, String::new());
        stage
    }

    pub(super) fn done(&self, what: &dyn ToString) {
        let done = self.done.fetch_add(1, Ordering::Relaxed) + 1;
        self.report(done, what.to_string());
    }

    fn report(&self, done: usize, what: String) {
        (self.progress)(Progress { stage: self.name, done, of: self.of, what });
    }
}

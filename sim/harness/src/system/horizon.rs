//! The settings and shared results of runs that look ahead. `run/horizon` has the mechanism.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::memo::Memo;

/// When a run with programs and faults continues after its final checks.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum LookAhead {
    #[default]
    Always,
    /// Only if that changes the result, which takes another run to find out. An observer then sees
    /// exactly the run that is reported.
    IfDecisive,
    /// Only until a late recovery. Such a run fails only if it would fail with `Always`.
    ForRecovery,
    Never,
}

/// Something that a host does, without the parts that vary. Hosts are named by their role.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Action {
    Sends { from: String, to: String, size: usize },
    Emits { host: String, event: String },
    Syncs { host: String },
}

/// The effect of time alone on a workload.
#[derive(Default)]
pub(crate) struct Control {
    /// The time that the fault-free run reached.
    pub(crate) reached: Duration,
    /// The rules that broke, and when that was noticed.
    pub(crate) broken_at: BTreeMap<String, Duration>,
    /// The actions that occurred during the workload, and never again.
    pub(crate) work: BTreeSet<Action>,
}

/// A rule's result in a run that skips as little time as it can afford.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rerun {
    Holds,
    Breaks { has_skipped: bool },
    Inconclusive,
}

#[derive(Clone, Default)]
pub(crate) struct Horizon {
    pub(crate) look_ahead: LookAhead,
    pub(crate) controls: Memo<Control>,
    pub(crate) reruns: Memo<Rerun>,
}

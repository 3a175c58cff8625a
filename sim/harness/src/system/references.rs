//! The results of fault-free runs, which the runs of a sweep share. `run/references` makes them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use holdover_history::check::NotJudged;
use holdover_history::state::read_back::Model;
use holdover_history::takeover::Succession;
use holdover_history::{Baseline, History};

use super::memo::Memo;
use crate::evidence::Secrets;
use crate::fault::{ClockRange, PlannedFault, Trigger};
use crate::stand_in::facts::Facts;
use crate::wire::{Anchors, Call};
use crate::world::{Record, RecordedRequest};

/// The standard output of each `same-result` rule's command.
pub(crate) type Outputs = BTreeMap<String, String>;

/// All that the rules need of one reference.
#[derive(Default)]
pub(crate) struct Observation {
    /// `None` if the run failed before its jobs had had their time.
    pub(crate) history: Option<Arc<History>>,
    /// The call of each of its operations, with the labels of reports.
    pub(crate) calls: Vec<Call>,
    pub(crate) records: Vec<Record>,
    /// The time at which its clients had finished.
    pub(crate) settled_at: Duration,
    /// For each call of a client, by the index of its operation, the trigger at its site.
    pub(crate) triggers: BTreeMap<usize, Trigger>,
    /// The sites of its packets.
    pub(crate) anchors: Anchors,
    pub(crate) secrets: Secrets,
    /// Whether it has a database server or a SQLite file whose rows are compared.
    pub(crate) has_databases: bool,
    /// The databases that it could not read, and the settings that named nothing.
    pub(crate) store_facts: Facts,
    /// The reads that it has sent again.
    pub(crate) read_model: Arc<Model>,
    /// Those of them that have made a server write, and so have spoilt its state.
    pub(crate) writing_reads: BTreeSet<usize>,
    /// `None` if the run failed.
    pub(crate) outputs: Option<(Outputs, ClockRange)>,
    /// The rule that the run broke, or the reason why it did not start.
    pub(crate) failure: Option<String>,
}

/// What a run in which a worker stalls for good has shown of its successor.
pub(crate) struct Rehearsal {
    /// The faults that stall the worker. The first names its host.
    pub(crate) stall: Vec<PlannedFault>,
    pub(crate) interludes: Vec<Interlude>,
    /// The request whose handler stalls, if any, with the time at which its client sends it.
    pub(crate) request: Option<(RecordedRequest, u64)>,
    pub(crate) succession: Succession,
    /// The fault that holds the successor while it works, and a time by which that has begun.
    pub(crate) hold: PlannedFault,
    pub(crate) held_ns: u64,
    /// The time by which the successor has finished, as have the test's later requests.
    pub(crate) finished_ns: u64,
    /// The time between the two claims.
    pub(crate) lease_ns: u64,
    /// The time that the work takes after the second.
    pub(crate) settle_ns: u64,
    /// Whether the worker, if it resumes at the end, is rejected and does no more for its job.
    pub(crate) gives_up: bool,
    /// The run with its final state.
    pub(crate) end: Arc<History>,
}

/// What holdover has done during a stall, and must do in each repetition of it.
#[derive(Clone)]
pub(crate) enum Interlude {
    Skip(Skip),
    ClientsStop {
        at_ns: u64,
    },
    /// Each Redis server without a log is asked to start one.
    KeyLogsStart {
        at_ns: u64,
    },
    LogsAreRead {
        at_ns: u64,
    },
    RivalIsSent {
        at_ns: u64,
        request: RecordedRequest,
    },
}

/// A jump of all clocks over idle time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Skip {
    pub(crate) at_ns: u64,
    pub(crate) by_ns: u64,
}

impl Interlude {
    pub(crate) fn at_ns(&self) -> u64 {
        let (Self::Skip(Skip { at_ns, .. })
        | Self::ClientsStop { at_ns }
        | Self::KeyLogsStart { at_ns }
        | Self::LogsAreRead { at_ns }
        | Self::RivalIsSent { at_ns, .. }) = self;
        *at_ns
    }
}

#[derive(Clone, Default)]
pub(crate) struct ReferenceCache {
    pub(crate) rehearsals: Memo<Result<Arc<Rehearsal>, NotJudged>>,
    pub(crate) observations: Memo<Observation>,
    pub(crate) baselines: Memo<Baseline>,
    /// Whether a plan's work also stops without the requests that came after it.
    pub(crate) isolations: Memo<bool>,
}

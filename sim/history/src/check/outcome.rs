//! The result of one check at one moment.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::anomaly::Anomaly;
use super::not_judged::NotJudged;
use super::references::Seed;
use super::rule::RuleId;
use crate::rows::TableId;
use crate::rules::once::Gap;
use crate::state::Coverage;

/// The default is the outcome of a check that does not apply.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
pub struct Outcome {
    /// Each rule that applies, and whether this run could have broken it.
    pub(super) rules: Vec<(RuleId, Result<(), NotJudged>)>,
    pub(super) anomalies: Vec<Anomaly>,
    pub(super) remarks: Vec<Remark>,
    /// The seed that must confirm the anomalies, if the references had others than the run.
    pub(super) confirmation: Option<Seed>,
    /// Whether the run lacks work, or has recorded that some has failed. Later checks then expect no whole result.
    pub(super) has_given_up: bool,
    /// The names of the tables with a row that waits for a person.
    pub(super) waiting_tables: BTreeSet<String>,
    /// Whether it has shown what a retry makes of the rows that lagged behind their effects.
    pub(super) is_settled: bool,
    /// Whether a retry has got a conflict that no reference has.
    pub(super) is_refused: bool,
    /// Whether a check without rules of its own could not judge the run.
    pub(super) is_unsure: bool,
}

impl Outcome {
    /// The outcome of a comparison that judges all of these rules, or none.
    pub(super) fn of(
        rules: impl IntoIterator<Item = impl Into<RuleId>>,
        comparison: Result<Vec<Anomaly>, NotJudged>,
    ) -> Self {
        let result = comparison.as_ref().map(|_| ()).map_err(|reason| *reason);
        Self {
            rules: rules.into_iter().map(|rule| (rule.into(), result)).collect(),
            anomalies: comparison.unwrap_or_default(),
            ..Self::default()
        }
    }
}

/// The reason why a run cannot continue.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Halt {
    /// It has used up its steps or its memory.
    Limit,
    /// The command of the rule that is being checked has failed.
    Command,
    /// Something else has failed, such as an assertion.
    Failure,
}

/// A limit of the comparison, which the summary names.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Remark {
    /// Duplicates of a fault-free effect may go unnoticed.
    Gap {
        host: Arc<str>,
        operation: String,
        gap: Gap,
    },
    /// A retry was rejected, because a time or nonce in it had changed.
    RetryDiffers {
        host: Arc<str>,
        operation: String,
    },
    /// Too few fault-free runs have passed to judge the writes to this host.
    NoReference {
        host: Arc<str>,
    },
    /// The run has rows, so the summary lists the tables that are compared and those that are not.
    Tables,
    /// The run has reads, keys or files, so the summary lists those too.
    State,
    /// The run may have reads, keys or files, but there is no reference with those.
    NoUsualState,
    /// This run has left out a collection or a field that others compare.
    OmittedInRun(Coverage),
    /// The answers, keys and files of this role were not judged.
    UnjudgedState {
        server: Arc<str>,
        reason: NotJudged,
    },
    /// Time alone changes this table.
    DriftingTable(TableId),
    /// A copy of a client's request changes rows even in sequence.
    SecondRequest {
        server: Arc<str>,
        request: String,
    },
    /// The server with this role has handled the two requests of a race in sequence.
    SerialServer(Arc<str>),
    /// The retry of a request to this server was not judged.
    UnjudgedRetry {
        server: Arc<str>,
        request: String,
        reason: NotJudged,
    },
    /// The retry of a request got this error, although its work is done.
    RetryFails {
        server: Arc<str>,
        request: String,
        status: u16,
    },
    /// This retry still gets a conflict after all the skipped time.
    LastingRefusal {
        server: Arc<str>,
        request: String,
    },
    /// A server has accepted a used id with another payload, in a system without a destination.
    AcceptedChange {
        server: Arc<str>,
        request: String,
        is_certain: bool,
    },
    /// Some server of such a system has refused one.
    RefusedChange,
    /// No experiment has shown whether a server refuses that.
    UnjudgedChange {
        server: Arc<str>,
        request: String,
    },
    /// The rows before this client's clean-up could not be compared.
    UnjudgedCleanup {
        client: Arc<str>,
        request: String,
    },
    /// A server has accepted this request of a replaced worker, but the result is the same.
    LateWrite {
        server: Arc<str>,
        request: String,
    },
    UnjudgedTakeover {
        worker: Arc<str>,
        reason: NotJudged,
    },
    UnjudgedRace {
        store: Arc<str>,
        reason: NotJudged,
    },
}

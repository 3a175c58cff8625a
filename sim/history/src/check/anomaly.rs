//! A difference between a run and its references, as data. The harness puts it into words.

use std::sync::Arc;

use super::rule::RuleId;
use crate::cause::redelivery_behind;
use crate::changes::{RecordVersions, RowVersions, Versions};
use crate::comparison::Difference;
use crate::history::History;
use crate::operation::Operation;
use crate::outcome::Times;
use crate::outside::OutsideWrite;
use crate::rows::TableDifference;
use crate::rules::ids::IdViolation;
use crate::rules::races::RaceViolation;
use crate::rules::retries::FirstAttempt;
use crate::rules::rows::{RowBreach, RowViolation};
use crate::rules::state::StateViolation;
use crate::rules::stoppage::Stop;
use crate::rules::{Breach, Doubt};
use crate::takeover::StaleEffect;

/// A difference that breaks a rule, unless it is in doubt.
pub struct Anomaly {
    pub rule: RuleId,
    pub evidence: Evidence,
    pub doubt: Option<Doubt>,
    /// Whether several writes are missing. A run of MCP agents has no other outcome that shows that.
    pub times: Times,
    /// Whether waiting could remove it, as a refund removes a second charge.
    pub may_be_mended: bool,
    /// Whether it has first shown in skipped time.
    pub is_late: bool,
    /// The retry after which it shows, if it follows one.
    pub retry: Option<Arc<Retried>>,
    /// The label of the clean-up before which it shows, if that hides it.
    pub cleanup: Option<String>,
}

/// A write that its client saw fail, and that holdover has sent again.
pub struct Retried {
    /// The client's role, and the label of its request.
    pub client: Arc<str>,
    pub request: String,
    /// The status of the first attempt and of the retry, for each that was answered.
    pub statuses: [Option<u16>; 2],
    pub first: FirstAttempt,
    /// The rows before the retry, beside a reference without the request. Empty if they were not read.
    pub rows: Vec<TableDifference>,
}

impl Anomaly {
    pub(super) fn new(rule: impl Into<RuleId>, evidence: Evidence, doubt: Option<Doubt>) -> Self {
        let may_be_mended = !matches!(doubt, Some(Doubt::Recorded | Doubt::OtherResponse));
        Self {
            rule: rule.into(),
            evidence,
            doubt,
            times: Times::Once,
            may_be_mended,
            is_late: false,
            retry: None,
            cleanup: None,
        }
    }

    /// The indices of the run's operations that have made the wrong writes, as far as they are known.
    pub fn writes_in(&self, run: &History) -> Vec<usize> {
        /// Finding the cause of a write takes a pass over the run.
        const WRITES_MAX: usize = 200;
        // These may show in a repetition of the run, which has other operations.
        if self.cleanup.is_some() || self.retry.is_some() {
            return Vec::new();
        }
        match &self.evidence {
            Evidence::Writes { pair, .. } => {
                let is_named =
                    |write: &&OutsideWrite| pair.iter().any(|one| one.record == write.record);
                run.writes.iter().filter(is_named).filter_map(|write| write.call).collect()
            }
            Evidence::Rows { violation, stopped: None, .. } => {
                let table = &violation.table;
                let own =
                    run.row_writes.iter().filter(|write| write.goes_to(&table.role, &table.path));
                own.rev().filter_map(|write| write.call).take(WRITES_MAX).collect()
            }
            _ => Vec::new(),
        }
    }

    /// The incoming request whose second delivery has made a write twice.
    pub fn redelivery_in<'a>(&self, run: &'a History) -> Option<&'a Operation> {
        let is_repetition = match &self.evidence {
            Evidence::Writes { breach, .. } => matches!(breach, Breach::Repeated { .. }),
            Evidence::Rows { violation, .. } => matches!(violation.breach, RowBreach::Repeated),
            _ => false,
        };
        if is_repetition { redelivery_behind(run, &self.writes_in(run)) } else { None }
    }

    /// Whether it may still fail the run, or go away.
    pub(super) fn is_open(&self) -> bool {
        self.doubt.is_none() || self.may_be_mended
    }
}

/// What differs.
pub enum Evidence {
    /// A write to a stand-in that only the run has, or only its reference.
    Write(Box<OutsideWrite>),
    /// Two writes that must not both have occurred. The second is the site.
    Writes { breach: Breach, pair: Box<[OutsideWrite; 2]> },
    /// A write of the reference that the run never made.
    Missing { write: Box<OutsideWrite>, stopped: Stopped },
    Rows {
        violation: Box<RowViolation>,
        reference: Arc<History>,
        compared: Compared,
        stopped: Option<Stopped>,
        versions: Option<RowVersions>,
    },
    Race {
        violation: RaceViolation,
        stake: Stake,
        /// The contenders' statuses in the run, and in each order.
        statuses: [[Option<u16>; 2]; 3],
    },
    /// An answer, some keys or some files.
    State {
        violation: Box<StateViolation>,
        reference: Arc<History>,
        compared: Compared,
        versions: Option<RecordVersions>,
    },
    /// The late write of a replaced worker.
    Takeover(Box<StaleEffect>),
    /// Two requests with ids to one of the system's own servers.
    Ids(Box<IdViolation>),
    /// The output of a rule's command.
    Output(Difference),
    /// The explanation of a rule that inspects the state itself.
    Inspection { explanation: String, remedies: Vec<String> },
    /// Likewise, with the write that its doubt is about.
    InspectedWrite { write: Box<OutsideWrite>, explanation: String, remedies: Vec<String> },
    /// Likewise, with the tool whose result its doubt is about, and the role of its server.
    InspectedRead { server: String, tool: String, explanation: String },
}

impl Evidence {
    /// The versions of the item that ends wrong, if its store has reported them.
    pub fn versions(&self) -> Option<Versions> {
        match self {
            Self::Rows { versions, .. } => versions.clone().map(Versions::Row),
            Self::State { versions, .. } => versions.clone().map(Versions::Record),
            Self::Takeover(effect) => effect.versions.clone(),
            _ => None,
        }
    }

    /// The name of the table that differs, if one does.
    pub fn table(&self) -> Option<&str> {
        match self {
            Self::Rows { violation, .. } => Some(&violation.table.name),
            Self::Race { stake: Stake::Table { name, .. }, .. } => Some(name),
            Self::Race { .. }
            | Self::Write(_)
            | Self::Writes { .. }
            | Self::Missing { .. }
            | Self::State { .. }
            | Self::Takeover(_)
            | Self::Ids(_)
            | Self::Output(_)
            | Self::Inspection { .. }
            | Self::InspectedWrite { .. }
            | Self::InspectedRead { .. } => None,
        }
    }

    /// The indices of the run's events that it names.
    pub fn records(&self) -> Vec<usize> {
        let Self::Writes { pair, .. } = self else { return Vec::new() };
        pair.iter().filter_map(|write| write.record).collect()
    }
}

/// What the contenders of a race that has gone wrong have contended for.
pub enum Stake {
    /// A table, and the role of its store.
    Table { store: Arc<str>, name: String },
    /// An effect or an object at a stand-in.
    Write(Box<OutsideWrite>),
    /// Data that only the response to a request shows, and the role of its server.
    Response { server: Arc<str>, request: String },
}

impl Stake {
    /// That of the host which has it.
    pub(super) fn role(&self) -> &Arc<str> {
        match self {
            Self::Table { store: role, .. } | Self::Response { server: role, .. } => role,
            Self::Write(write) => &write.host,
        }
    }
}

/// The place at which work has stopped, with the histories to which its indices refer.
pub struct Stopped {
    pub stop: Stop,
    pub run: Arc<History>,
    pub reference: Arc<History>,
}

/// The reference with which rows were compared.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Compared {
    SameRequests,
    WithFailedRequests,
    WithoutFailedRequests,
    WithCopyInSequence,
    /// The requests that a client saw fail arrive only at the end.
    WithLateRequests,
    /// They are carried out, and then sent again.
    WithRetries,
}

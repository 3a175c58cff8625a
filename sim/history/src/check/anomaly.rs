//! A difference between a run and its references, as data. The harness puts it into words.

use std::sync::Arc;

use super::rule::RuleId;
use crate::comparison::Difference;
use crate::history::History;
use crate::outside::OutsideWrite;
use crate::rules::finishes::Stop;
use crate::rules::races::RaceViolation;
use crate::rules::rows::RowViolation;
use crate::rules::{Breach, Doubt};

/// A difference that breaks a rule, unless it has an excuse.
pub struct Anomaly {
    pub rule: RuleId,
    pub evidence: Evidence,
    pub excuse: Option<Excuse>,
    /// Whether waiting could remove it, as a refund removes a second charge.
    pub may_be_mended: bool,
}

impl Anomaly {
    pub(super) fn new(rule: impl Into<RuleId>, evidence: Evidence, excuse: Option<Excuse>) -> Self {
        Self { rule: rule.into(), evidence, excuse, may_be_mended: true }
    }

    /// Whether nothing but a guess excuses it.
    pub(super) fn is_suspect(&self) -> bool {
        matches!(self.excuse, None | Some(Excuse::Guess(_)))
    }
}

/// The reason why an anomaly may be right. A guess leads to a question, and any other excuse to a note.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Excuse {
    /// The user has declared that such a row waits for a person.
    Declared,
    /// A write to a server, or to a file of `host`, has recorded the failure.
    RecordedFailure {
        label: String,
        host: Arc<str>,
        is_in_file: bool,
    },
    /// The object or row has a state that no reference has, such as `failed`.
    RecordedState,
    /// The client's request with this label had another response than without faults.
    OtherResponse(String),
    /// The later request with this label has cancelled the work.
    Cancelled(String),
    Guess(Doubt),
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
    },
    Race {
        violation: RaceViolation,
        /// The role of the store, and the table for which the two have contended.
        store: Arc<str>,
        table: String,
        /// The contenders' statuses in the run, and in each order.
        statuses: [[Option<u16>; 2]; 3],
    },
    /// The output of a rule's command.
    Output(Difference),
    /// The explanation of a rule that inspects the state itself.
    Inspection(String),
}

impl Evidence {
    /// The name of the table that differs, if one does.
    pub fn table(&self) -> Option<&str> {
        match self {
            Self::Rows { violation, .. } => Some(&violation.table.name),
            Self::Race { table, .. } => Some(table),
            Self::Write(_)
            | Self::Writes { .. }
            | Self::Missing { .. }
            | Self::Output(_)
            | Self::Inspection(_) => None,
        }
    }

    /// The indices of the run's events that it names.
    pub fn records(&self) -> Vec<usize> {
        let Self::Writes { pair, .. } = self else { return Vec::new() };
        pair.iter().filter_map(|write| write.record).collect()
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
}

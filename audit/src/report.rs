//! The findings and counts of an audit.

use std::collections::BTreeMap;

use holdover_model::event::line::{Field, LineError};
use holdover_model::event::{Event, EventKind};
use holdover_model::identity::{AttemptId, OperationId};
use holdover_model::invariant::{InvariantId, Subject};

use crate::source::Place;

/// The result of [`Audit::step`](crate::Audit::step).
#[derive(Debug)]
pub enum Step {
    /// A new finding.
    Found(Box<Finding>),
    /// A line that is not a valid event.
    Refused(Place, LineError),
    /// Some lines were read, and more are available.
    Going,
    /// No source has anything for now, but more may come.
    Waiting,
    /// All sources have ended.
    Done,
}

/// A certain or possible violation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    /// The invariant.
    pub invariant: InvariantId,
    /// Whether it is broken, or may be.
    pub verdict: Verdict,
    /// A one-sentence description.
    pub explanation: String,
    /// The resource, operations and intents involved.
    pub subject: Subject,
    /// The lines that establish the finding. The violating line comes last.
    pub rests_on: Vec<Witness>,
}

/// The certainty of a finding.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The invariant is broken in every order that the evidence allows.
    Broken,
    /// The violation depends on an unknown order, or on a line that may be missing or duplicated.
    Undetermined {
        /// Two lines whose order would decide the finding.
        unordered: Option<(Place, Place)>,
    },
}

/// A line that a finding rests on.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Witness {
    /// The location.
    pub place: Place,
    /// The host, if the line names one.
    pub host: Option<String>,
    /// The host's Unix time in nanoseconds, for display.
    pub at_ns: Option<u64>,
    /// The event, with placeholders for missing and opaque values.
    /// [`Citations::fields`](crate::Citations::fields) returns the logged values.
    pub event: Event,
}

/// Lines that an invariant could not be checked on.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unjudged {
    /// The invariant.
    pub invariant: InvariantId,
    /// The kind of event that is missing or incomplete.
    pub event: EventKind,
    /// The missing field, or `None` if the event itself is missing.
    pub field: Option<Field>,
    /// The number of affected lines.
    pub lines: u64,
    /// The first of them, if there is one.
    pub first: Option<Place>,
}

/// An operation that has not settled, or a request without an answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unfinished {
    /// A one-sentence description.
    pub explanation: String,
    /// The resource, operations and intents involved.
    pub subject: Subject,
    /// The operation's last line.
    pub last: Witness,
}

/// An operation whose outcome is still unknown at the end of the logs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unknown {
    /// The operation.
    pub operation_id: OperationId,
    /// The attempt, or 0 if the line does not number it.
    pub attempt_id: AttemptId,
    /// The `outcome-unknown` line.
    pub since: Witness,
    /// The number of later lines in the same log.
    pub lines_since: u64,
    /// The time until the host's last event, by the host's clock.
    pub age_ns: Option<u64>,
}

/// Input statistics.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Counts {
    /// All lines taken from the sources, including refused and repeated ones.
    pub lines: u64,
    /// Lines that could not be read.
    pub refused: u64,
    /// Redelivered lines, which were skipped.
    pub repeated: u64,
    /// Events by their kind.
    pub events: BTreeMap<EventKind, u64>,
    /// Hosts with at least one event.
    pub hosts: u64,
}

/// The findings and counts at the end of an audit.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Report {
    /// The findings, in the order of their discovery: at most
    /// [`FINDINGS_MAX`](Report::FINDINGS_MAX) per invariant and verdict.
    pub findings: Vec<Finding>,
    /// The number of certain violations of each invariant.
    pub broken: BTreeMap<InvariantId, u64>,
    /// The number of undetermined findings for each invariant.
    pub undetermined: BTreeMap<InvariantId, u64>,
    /// Lines that lacked evidence. See [`Conclusion::rules`](crate::Conclusion::rules) for each
    /// rule's status.
    pub unjudged: Vec<Unjudged>,
    /// Lines that could not be read, at most the first [`FINDINGS_MAX`](Report::FINDINGS_MAX).
    pub refused: Vec<(Place, LineError)>,
    /// Unfinished operations, oldest first, at most [`FINDINGS_MAX`](Report::FINDINGS_MAX).
    pub unfinished: Vec<Unfinished>,
    /// The total number of unfinished operations.
    pub unfinished_count: u64,
    /// Outcomes that are unknown, the oldest first, at most [`FINDINGS_MAX`](Report::FINDINGS_MAX).
    pub unknown: Vec<Unknown>,
    /// The total number of unknown outcomes.
    pub unknown_count: u64,
    /// Input statistics.
    pub counts: Counts,
}

impl Report {
    /// The number of entries of each kind that are listed. All are counted.
    pub(crate) const FINDINGS_MAX: usize = 100;

    /// Whether nothing is broken, nothing undetermined, and every line could be read.
    pub fn is_clean(&self) -> bool {
        self.broken.is_empty() && self.undetermined.is_empty() && self.counts.refused == 0
    }
}

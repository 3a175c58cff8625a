//! Compact storage for the lines of ordinary operations.
//!
//! Many operations are open at once. Their lines omit the values that the sketch already holds, and
//! are rebuilt when the invariants need them.

use holdover_model::event::{Event, EventKind, OperationStatus, Outcome};

use super::sketch::Sketch;
use crate::line::Line;

/// An event without the values in its operation's sketch.
#[derive(Debug)]
pub(super) enum Brief {
    Requested,
    Answered(Outcome),
    Claimed,
    Moved(OperationStatus, OperationStatus),
    /// An event with values of its own.
    Whole(Box<Event>),
}

impl Brief {
    pub(super) fn of(event: &Event) -> Self {
        match event {
            Event::IntentRequested { .. } => Self::Requested,
            Event::IntentAnswered { outcome, .. } => Self::Answered(*outcome),
            Event::OperationClaimed { .. } => Self::Claimed,
            Event::StatusChanged { from, to, .. } => Self::Moved(*from, *to),
            event => Self::Whole(Box::new(event.clone())),
        }
    }

    /// Rebuilds the event. The sketch keeps the first of any conflicting values.
    fn event(&self, sketch: &Sketch) -> Event {
        let noted = "a sketch knows what was noted";
        let intent_hash = || sketch.intent_hash.expect(noted);
        let resource = || sketch.resource.clone().expect(noted);
        let operation_id = || sketch.operation_id.clone().expect(noted);
        match self {
            Self::Requested => {
                Event::IntentRequested { intent_hash: intent_hash(), resource: resource() }
            }
            Self::Answered(outcome) => {
                Event::IntentAnswered { intent_hash: intent_hash(), outcome: *outcome }
            }
            Self::Claimed => Event::OperationClaimed {
                operation_id: operation_id(),
                intent_hash: intent_hash(),
                resource: resource(),
            },
            Self::Moved(from, to) => {
                Event::StatusChanged { operation_id: operation_id(), from: *from, to: *to }
            }
            Self::Whole(event) => (**event).clone(),
        }
    }
}

impl Line<Brief> {
    pub(super) fn kind(&self) -> EventKind {
        match &self.event {
            Brief::Requested => EventKind::IntentRequested,
            Brief::Answered(_) => EventKind::IntentAnswered,
            Brief::Claimed => EventKind::OperationClaimed,
            Brief::Moved(..) => EventKind::StatusChanged,
            Brief::Whole(event) => event.kind(),
        }
    }

    /// The line as it was read.
    pub(super) fn whole(&self, sketch: &Sketch) -> Line {
        self.with(self.event.event(sketch))
    }
}

//! How an invariant says that it is broken, and by what.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::event::Event;
use crate::identity::OperationId;
use crate::intent::IntentHash;
use crate::invariant::InvariantId;
use crate::resource::ResourceId;

/// What a violation is about: enough to pick the events that matter from a long run.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Subject {
    /// The resource.
    pub resource: Option<ResourceId>,
    /// The operations.
    pub operations: Vec<OperationId>,
    /// The intents.
    pub intents: Vec<IntentHash>,
}

impl Subject {
    /// Whether an event is about the same thing.
    pub fn concerns(&self, event: &Event) -> bool {
        event.resource().is_some_and(|resource| Some(resource) == self.resource.as_ref())
            || event.operation_id().is_some_and(|id| self.operations.contains(id))
            || event.intent_hash().is_some_and(|hash| self.intents.contains(&hash))
    }
}

/// One invariant, broken.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Violation {
    /// Which invariant.
    pub invariant: InvariantId,
    /// What happened, in one sentence.
    pub explanation: String,
    /// What it is about.
    pub subject: Subject,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.invariant, self.explanation)
    }
}

impl std::error::Error for Violation {}

/// An invariant is broken.
pub(super) fn violation(
    invariant: InvariantId,
    subject: Subject,
    explanation: String,
) -> Result<(), Box<Violation>> {
    Err(Box::new(Violation { invariant, explanation, subject }))
}

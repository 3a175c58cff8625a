//! Violations and their subjects.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::event::Event;
use crate::identity::OperationId;
use crate::intent::IntentHash;
use crate::invariant::InvariantId;
use crate::resource::ResourceId;

/// The names involved in a violation, for selecting the relevant events of a run.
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
    /// Returns whether an event mentions any of these names.
    pub fn concerns(&self, event: &Event) -> bool {
        event.resource().is_some_and(|resource| Some(resource) == self.resource.as_ref())
            || event.operation_id().is_some_and(|id| self.operations.contains(id))
            || event.intent_hash().is_some_and(|hash| self.intents.contains(&hash))
    }
}

/// A violation of one invariant.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Violation {
    /// The invariant.
    pub invariant: InvariantId,
    /// A one-sentence description.
    pub explanation: String,
    /// The names involved.
    pub subject: Subject,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.invariant, self.explanation)
    }
}

impl std::error::Error for Violation {}

/// The violations caused by one event. One violation never hides another.
#[derive(Default)]
pub(super) struct Violations(pub(super) Vec<Violation>);

impl Violations {
    pub(super) fn add(&mut self, invariant: InvariantId, subject: Subject, explanation: String) {
        self.0.push(Violation { invariant, explanation, subject });
    }
}

//! Receipts that a service logs again after a restart, because it may have died before the first line.

use super::bounded::Bounded;
use crate::event::Event;
use crate::identity::OperationId;
use crate::resource::ResourceId;

/// The number of recent operations and leases whose last receipt is certainly kept.
const SUBJECTS_MIN: usize = 10_000;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Subject {
    Operation(OperationId),
    Lease(ResourceId),
}

/// The last receipt of each ledger entry and lease, if a second copy of it would be no new step.
#[derive(Clone, Debug)]
pub(super) struct Repeats(Bounded<Subject, Event>);

impl Repeats {
    pub(super) fn new() -> Self {
        Self(Bounded::new(SUBJECTS_MIN))
    }

    /// Notes an event, and returns whether it only repeats the last one of its subject.
    pub(super) fn note(&mut self, event: &Event) -> bool {
        let (subject, is_repeatable) = match event {
            Event::OperationClaimed { operation_id, .. } => {
                (Subject::Operation(operation_id.clone()), true)
            }
            Event::StatusChanged { operation_id, to, .. } => {
                (Subject::Operation(operation_id.clone()), to.is_settled())
            }
            Event::LeaseEnded { resource, .. } => (Subject::Lease(resource.clone()), true),
            Event::LeaseGranted { lease, .. } | Event::LeaseRenewed { lease } => {
                (Subject::Lease(lease.resource.clone()), false)
            }
            _ => return false,
        };
        let is_repeat = self.0.get(&subject) == Some(event);
        if is_repeatable {
            self.0.insert(subject, event.clone());
        } else {
            self.0.remove(&subject);
        }
        is_repeat
    }
}

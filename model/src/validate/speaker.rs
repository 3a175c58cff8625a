//! The mapping from events to the roles that emit them.

use std::fmt;

use crate::event::EventKind;

/// A role that emits events, independent of its host's name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Role {
    /// The service that issues leases.
    Authority,
    /// The service that owns the resources.
    Destination,
    /// The store that maps operations to intents.
    Ledger,
    /// A process that performs operations.
    Worker,
    /// A client that requests effects.
    Agent,
}

impl Role {
    /// Every role that emits events.
    pub const ALL: &'static [Self] =
        &[Self::Authority, Self::Destination, Self::Ledger, Self::Worker, Self::Agent];

    /// Returns the role that emits events of this kind.
    pub fn of(kind: EventKind) -> Self {
        match kind {
            EventKind::LeaseGranted
            | EventKind::LeaseRenewed
            | EventKind::LeaseEnded
            | EventKind::LeasesVoided
            | EventKind::TakeoverComplete => Self::Authority,
            EventKind::FenceAdvanced
            | EventKind::EffectCommitted
            | EventKind::ResourceRecreated
            | EventKind::EffectRejected
            | EventKind::EffectReplayed
            | EventKind::Reconciled => Self::Destination,
            EventKind::OperationClaimed
            | EventKind::StatusChanged
            | EventKind::IdentityCollision
            | EventKind::ApprovalUsed => Self::Ledger,
            EventKind::Dispatched | EventKind::OutcomeUnknown | EventKind::OperationCompleted => {
                Self::Worker
            }
            EventKind::IntentRequested | EventKind::IntentAnswered | EventKind::ApprovalGranted => {
                Self::Agent
            }
        }
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Authority => "authority",
            Self::Destination => "destination",
            Self::Ledger => "ledger",
            Self::Worker => "worker",
            Self::Agent => "agent",
        })
    }
}

//! The built-in events, the types of their fields, and the invariants over them.
//!
//! See [`holdover_events`] for an introduction.

/// The parts of a design that the invariants read.
pub mod design {
    /// The guarantees that a system claims.
    pub mod guarantee {
        #[doc(inline)]
        pub use holdover_events::design::guarantee::{FencedFrom, Guarantee};
    }
}

/// The identity that travels with an operation.
pub mod envelope {
    #[doc(inline)]
    pub use holdover_events::envelope::Envelope;
}

/// The events.
pub mod event {
    #[doc(inline)]
    pub use holdover_events::event::{
        Event, EventKind, LeaseEnd, OperationStatus, Outcome, Rejection,
    };
}

/// The ids of participants, operations and attempts.
pub mod identity {
    #[doc(inline)]
    pub use holdover_events::identity::{
        AgentId, ApprovalId, AttemptId, CallId, OperationId, RunId, StepId, WorkerId,
    };
}

/// The record of one intended effect, and its hash.
pub mod intent {
    #[doc(inline)]
    pub use holdover_events::intent::{
        Intent, IntentError, IntentHash, Payload, PayloadHash, SealedIntent, Target,
    };
}

/// The invariants.
pub mod invariant {
    #[doc(inline)]
    pub use holdover_events::invariant::InvariantId;
}

/// Leases and their epochs.
pub mod lease {
    #[doc(inline)]
    pub use holdover_events::lease::{Epoch, Holder, Lease, Timestamp};
}

/// The evidence of an effect or a collision.
pub mod receipt {
    #[doc(inline)]
    pub use holdover_events::receipt::{CollisionDecision, CollisionReceipt, Receipt};
}

/// Resources and their versions.
pub mod resource {
    #[doc(inline)]
    pub use holdover_events::resource::{Incarnation, ResourceId, ResourceVersion, Version};
}

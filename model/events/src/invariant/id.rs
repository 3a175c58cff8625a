//! The names, definitions and inputs of the invariants.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::event::EventKind;
use crate::event::line::Field;

macro_rules! invariants {
    ($($(#[$meta:meta])* $name:ident = $label:literal: $holds_when:literal,)*) => {
        /// The name of an invariant.
        #[derive(
            Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize,
        )]
        #[serde(rename_all = "kebab-case")]
        pub enum InvariantId {
            $(#[doc = $holds_when] $name,)*
        }

        impl InvariantId {
            /// Every invariant.
            pub const ALL: &'static [Self] = &[$(Self::$name),*];

            /// Returns the name used in designs, plans and reports.
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$name => $label,)* }
            }

            /// Returns the definition, in one sentence.
            pub fn holds_when(self) -> &'static str {
                match self { $(Self::$name => $holds_when,)* }
            }
        }
    };
}

invariants! {
    NoStaleEffect = "no-stale-effect":
        "No effect commits under an epoch that the design guarantees to have fenced.",
    NoForgedEpoch = "no-forged-epoch":
        "Every effect uses an epoch that the authority issued to that worker for that resource, if the design claims to reject invented epochs.",
    EpochMonotonic = "epoch-monotonic":
        "The epochs of a resource strictly increase.",
    SingleHolder = "single-holder":
        "A resource has at most one unexpired lease, by the authority's clock.",
    OneIntentPerOperation = "one-intent-per-operation":
        "An operation id refers to the same intent in the ledger, at dispatch and in receipts.",
    OneOperationPerIntent = "one-operation-per-intent":
        "An intent gets only one operation id, if the design claims stable identities.",
    AtMostOneEffect = "at-most-one-effect":
        "Each operation and each intent takes effect at most once.",
    ReceiptBindsIntent = "receipt-binds-intent":
        "The receipt that completes an operation names that operation, its intent and the version it produced.",
    ClaimBeforeDispatch = "claim-before-dispatch":
        "An operation is durably claimed before it is dispatched.",
    CollisionBlocks = "collision-blocks":
        "After an identity collision, the ledger neither dispatches nor commits the operation.",
    UnknownStaysUnknown = "unknown-stays-unknown":
        "Only a reconcile that covers the latest attempt or finds an effect resolves an unknown outcome, every completion has a receipt, and a failed operation has no effect, if the design claims definite outcomes.",
    NoLostUpdate = "no-lost-update":
        "A conditional write replaces the version that it expected.",
    RejectionLeavesNoTrace = "rejection-leaves-no-trace":
        "A rejected write changes nothing.",
    DurableEvidence = "durable-evidence":
        "Receipts survive restarts: a destination never denies an effect that it committed.",
    ApprovalBound = "approval-bound":
        "An approval is used for one operation only, and only for the intent it was granted for.",
    NoPayloadInEvidence = "no-payload-in-evidence":
        "No payload appears in an event.",
    EveryOperationSettles = "every-operation-settles":
        "Once faults stop, every operation reaches committed, failed, never sent or blocked, and every request is answered.",
}

impl InvariantId {
    /// Returns the event kinds that the invariant checks. Without any of them, it is not checked.
    pub fn speaks_of(self) -> &'static [EventKind] {
        use EventKind::{
            ApprovalUsed, Dispatched, EffectCommitted, EffectRejected, IdentityCollision,
            IntentAnswered, IntentRequested, LeaseGranted, OperationClaimed, OperationCompleted,
            Reconciled, StatusChanged,
        };
        match self {
            Self::NoStaleEffect
            | Self::NoForgedEpoch
            | Self::AtMostOneEffect
            | Self::NoLostUpdate => &[EffectCommitted],
            Self::EpochMonotonic | Self::SingleHolder => &[LeaseGranted],
            Self::OneIntentPerOperation => &[
                OperationClaimed,
                Dispatched,
                EffectCommitted,
                EventKind::EffectReplayed,
                OperationCompleted,
            ],
            Self::OneOperationPerIntent => &[OperationClaimed],
            Self::ReceiptBindsIntent => &[OperationCompleted],
            Self::ClaimBeforeDispatch => &[Dispatched],
            Self::CollisionBlocks => &[IdentityCollision],
            Self::UnknownStaysUnknown => &[StatusChanged, OperationCompleted, IntentAnswered],
            Self::RejectionLeavesNoTrace | Self::NoPayloadInEvidence => &[EffectRejected],
            Self::DurableEvidence => &[Reconciled],
            Self::ApprovalBound => &[ApprovalUsed],
            Self::EveryOperationSettles => &[IntentRequested, OperationClaimed],
        }
    }
}

/// Needed fields that the strict format requires, but that a lenient reader does not.
const STRICT_FIELDS: &[(InvariantId, EventKind, Field)] = &[
    (InvariantId::NoStaleEffect, EventKind::LeaseEnded, Field::Cause),
    (InvariantId::SingleHolder, EventKind::LeaseEnded, Field::Cause),
    (InvariantId::OneIntentPerOperation, EventKind::OperationClaimed, Field::IntentHash),
    (InvariantId::OneIntentPerOperation, EventKind::Dispatched, Field::IntentHash),
    (InvariantId::OneIntentPerOperation, EventKind::EffectCommitted, Field::IntentHash),
    (InvariantId::OneIntentPerOperation, EventKind::EffectReplayed, Field::IntentHash),
    (InvariantId::OneIntentPerOperation, EventKind::OperationCompleted, Field::IntentHash),
    (InvariantId::OneOperationPerIntent, EventKind::OperationClaimed, Field::IntentHash),
    (InvariantId::AtMostOneEffect, EventKind::EffectCommitted, Field::IntentHash),
    (InvariantId::ReceiptBindsIntent, EventKind::OperationCompleted, Field::IntentHash),
    (InvariantId::ReceiptBindsIntent, EventKind::OperationCompleted, Field::Resource),
    (InvariantId::ReceiptBindsIntent, EventKind::OperationCompleted, Field::ReceiptOperationId),
    (InvariantId::ReceiptBindsIntent, EventKind::OperationCompleted, Field::ReceiptIntentHash),
    (InvariantId::UnknownStaysUnknown, EventKind::EffectCommitted, Field::IntentHash),
    (InvariantId::UnknownStaysUnknown, EventKind::StatusChanged, Field::From),
    (InvariantId::RejectionLeavesNoTrace, EventKind::EffectRejected, Field::Resource),
];

impl InvariantId {
    /// Returns every field that an invariant needs and a logged event may lack.
    #[doc(hidden)]
    pub fn needed_fields() -> impl Iterator<Item = (Self, EventKind, Field)> {
        let optional =
            |id: &'static Self| id.rests_on().iter().map(|(kind, field)| (*id, *kind, *field));
        STRICT_FIELDS.iter().copied().chain(Self::ALL.iter().flat_map(optional))
    }

    /// Returns the optional fields that the invariant needs. Its result is unreliable after an
    /// event that [lacks](crate::event::line::Read::lacks) one.
    pub fn rests_on(self) -> &'static [(EventKind, Field)] {
        use EventKind::{
            EffectCommitted, EffectRejected, LeaseGranted, LeaseRenewed, OperationCompleted,
        };
        match self {
            Self::SingleHolder => &[
                (LeaseGranted, Field::GrantedAtNs),
                (LeaseGranted, Field::ExpiresAtNs),
                (LeaseRenewed, Field::ExpiresAtNs),
            ],
            Self::ReceiptBindsIntent => &[
                (EffectCommitted, Field::VersionAfter),
                (OperationCompleted, Field::ReceiptVersionAfter),
            ],
            Self::NoLostUpdate => &[(EffectCommitted, Field::VersionBefore)],
            Self::RejectionLeavesNoTrace => {
                &[(EffectCommitted, Field::VersionAfter), (EffectRejected, Field::Version)]
            }
            _ => &[],
        }
    }
}

impl fmt::Display for InvariantId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

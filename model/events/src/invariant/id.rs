//! Which invariants there are: their names, and when each of them holds.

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

            /// The name in designs, plans and reports.
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$name => $label,)* }
            }

            /// When it holds, in one sentence.
            pub fn holds_when(self) -> &'static str {
                match self { $(Self::$name => $holds_when,)* }
            }
        }
    };
}

invariants! {
    NoStaleEffect = "no-stale-effect":
        "No effect commits under an epoch after the point from which the design claims to fence it.",
    NoForgedEpoch = "no-forged-epoch":
        "No effect commits under an epoch that the authority never issued to that worker for that resource, if the design claims to reject invented epochs.",
    EpochMonotonic = "epoch-monotonic":
        "The epochs of a resource strictly increase.",
    SingleHolder = "single-holder":
        "At most one unexpired lease per resource, by the authority's time.",
    OneIntentPerOperation = "one-intent-per-operation":
        "No operation id ever names two intents: in the ledger, at dispatch, in receipts.",
    OneOperationPerIntent = "one-operation-per-intent":
        "No intent is given two operation ids, if the design claims that identities are stable.",
    AtMostOneEffect = "at-most-one-effect":
        "No operation, and no intent, has two effects.",
    ReceiptBindsIntent = "receipt-binds-intent":
        "Every receipt used to complete an operation names that operation, that intent and a version that exists.",
    ClaimBeforeDispatch = "claim-before-dispatch":
        "Nothing is dispatched that is not durably claimed.",
    CollisionBlocks = "collision-blocks":
        "After an identity collision the ledger lets nothing that it touches be dispatched or committed.",
    UnknownStaysUnknown = "unknown-stays-unknown":
        "Unknown leaves only by a reconcile, nothing completes without a receipt, and what counts as failed has no effect, if the design claims definite outcomes.",
    NoLostUpdate = "no-lost-update":
        "The state that an effect was to replace is the state that it replaced.",
    RejectionLeavesNoTrace = "rejection-leaves-no-trace":
        "A rejected write changes nothing.",
    DurableEvidence = "durable-evidence":
        "An effect and its receipt survive restart: a destination that had an effect does not deny it.",
    ApprovalBound = "approval-bound":
        "Every consent that is used was granted for exactly that intent, and is used for one operation.",
    NoPayloadInEvidence = "no-payload-in-evidence":
        "No payload appears in an event.",
    EveryOperationSettles = "every-operation-settles":
        "Once faults stop, every operation reaches committed, failed, never sent or blocked, and every request is answered.",
}

impl InvariantId {
    /// The kinds of events that it is about: without any of them it holds for lack of evidence.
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
            Self::OneIntentPerOperation => &[OperationClaimed, Dispatched, EffectCommitted],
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

impl InvariantId {
    /// What it cannot be judged without, although the events that it is about are events without that, too. If one of
    /// them [lacks](crate::event::line::Read::lacks) such a field, what it says from then on means nothing.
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

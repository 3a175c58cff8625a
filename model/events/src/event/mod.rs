//! The built-in event schema, shared by the protocol roles, the simulator and the invariants.
//!
//! A system emits an event when a fact becomes durable. Any system that emits these events can be
//! checked by the built-in invariants. Events carry hashes, never payloads.

mod describe;
pub mod line;

use serde::{Deserialize, Serialize};

use crate::envelope::Envelope;
use crate::identity::{ApprovalId, AttemptId, OperationId, WorkerId};
use crate::intent::{IntentHash, Payload};
use crate::lease::{Epoch, Holder, Lease, Timestamp};
use crate::receipt::{CollisionReceipt, Receipt};
use crate::resource::{ResourceId, ResourceVersion};

macro_rules! events {
    ($($(#[$meta:meta])* $name:ident { $($(#[$field_meta:meta])* $field:ident: $type:ty),* $(,)? } = $label:literal,)*) => {
        /// A fact that has become durable.
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Event {
            $($(#[$meta])* $name { $($(#[$field_meta])* $field: $type),* },)*
        }

        /// The kind of an event, as used by counters and fault triggers.
        #[derive(
            Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize,
        )]
        #[serde(rename_all = "kebab-case")]
        pub enum EventKind {
            $($(#[$meta])* $name,)*
        }

        impl EventKind {
            /// Every kind, in declaration order.
            pub const ALL: &'static [EventKind] = &[$(EventKind::$name),*];

            /// Returns the name used in logs, plans and reports.
            pub fn as_str(self) -> &'static str {
                match self { $(EventKind::$name => $label,)* }
            }
        }

        impl Event {
            /// Returns the kind of this event.
            pub fn kind(&self) -> EventKind {
                match self { $(Event::$name { .. } => EventKind::$name,)* }
            }
        }
    };
}

events! {
    /// A client requested an effect and now awaits a response.
    IntentRequested {
        /// The requested intent.
        intent_hash: IntentHash,
        /// The target resource.
        resource: ResourceId,
    } = "intent-requested",
    /// A client received its response.
    IntentAnswered {
        /// The requested intent.
        intent_hash: IntentHash,
        /// The outcome.
        outcome: Outcome,
    } = "intent-answered",
    /// The authority recorded a new lease.
    LeaseGranted {
        /// The lease.
        lease: Lease,
        /// The time of the grant, by the authority's clock.
        granted_at: Timestamp,
    } = "lease-granted",
    /// The authority extended a lease.
    LeaseRenewed {
        /// The lease, with its new expiry.
        lease: Lease,
    } = "lease-renewed",
    /// A lease ended.
    LeaseEnded {
        /// The leased resource.
        resource: ResourceId,
        /// The holder and epoch.
        holder: Holder,
        /// The cause.
        cause: LeaseEnd,
        /// The lease named in the request that ended this one, if any.
        asked_for: Option<Holder>,
        /// The expiry time, if the authority's clock reached it. Setting the clock back afterwards
        /// does not revive the lease.
        lapsed_at: Option<Timestamp>,
    } = "lease-ended",
    /// The authority was restored from a backup and voided every earlier lease, known or not.
    LeasesVoided {
        /// The leased resource.
        resource: ResourceId,
        /// The epochs below this one are void.
        below: Epoch,
    } = "leases-voided",
    /// The destination durably changed the holder that it admits.
    FenceAdvanced {
        /// The fenced resource.
        resource: ResourceId,
        /// The admitted holder, or `None` if the fence is sealed.
        admits: Option<Holder>,
        /// The highest epoch that the fence has seen.
        epoch: Epoch,
    } = "fence-advanced",
    /// A successor was told that it is ready.
    TakeoverComplete {
        /// The resource that it may now mutate.
        resource: ResourceId,
        /// The successor.
        holder: Holder,
    } = "takeover-complete",
    /// An operation id was durably bound to an intent.
    OperationClaimed {
        /// The id.
        operation_id: OperationId,
        /// The intent.
        intent_hash: IntentHash,
        /// The target resource.
        resource: ResourceId,
    } = "operation-claimed",
    /// The ledger moved an operation to another status.
    StatusChanged {
        /// The operation.
        operation_id: OperationId,
        /// The previous status.
        from: OperationStatus,
        /// The new status.
        to: OperationStatus,
    } = "status-changed",
    /// One operation id was claimed for two intents.
    IdentityCollision {
        /// The evidence.
        receipt: CollisionReceipt,
    } = "identity-collision",
    /// A worker is about to send a mutation to the destination.
    Dispatched {
        /// The request's identifiers.
        envelope: Envelope,
        /// The target resource.
        resource: ResourceId,
        /// The lease holder that sends it.
        holder: Holder,
    } = "dispatched",
    /// The destination changed the resource.
    EffectCommitted {
        /// The receipt, written atomically with the effect.
        receipt: Receipt,
        /// The expected version, if the write was conditional.
        expected: Option<ResourceVersion>,
    } = "effect-committed",
    /// A third party deleted and recreated a resource.
    ResourceRecreated {
        /// The resource.
        resource: ResourceId,
        /// The new resource's initial version.
        version: ResourceVersion,
    } = "resource-recreated",
    /// The destination rejected a mutation and left the resource unchanged.
    EffectRejected {
        /// The request's identifiers.
        envelope: Envelope,
        /// The target resource.
        resource: ResourceId,
        /// The lease holder that sent it.
        holder: Holder,
        /// The reason.
        reason: Rejection,
        /// The resource's version after the rejection.
        version: ResourceVersion,
        /// A leaked payload, which violates `no-payload-in-evidence`.
        payload: Option<Payload>,
    } = "effect-rejected",
    /// The destination answered a repeated mutation from its stored receipt.
    EffectReplayed {
        /// The stored receipt.
        receipt: Receipt,
        /// The repeated attempt.
        attempt_id: AttemptId,
    } = "effect-replayed",
    /// A worker does not know whether its mutation took effect.
    OutcomeUnknown {
        /// The operation.
        operation_id: OperationId,
        /// The attempt.
        attempt_id: AttemptId,
    } = "outcome-unknown",
    /// The destination reported whether an operation took effect.
    Reconciled {
        /// The operation.
        operation_id: OperationId,
        /// The last attempt covered. No attempt up to this one can take effect any more.
        attempt_id: AttemptId,
        /// Whether there is an effect.
        committed: bool,
    } = "reconciled",
    /// A worker reported success to a client, with the receipt if it has one.
    OperationCompleted {
        /// The operation.
        operation_id: OperationId,
        /// The requested intent.
        intent_hash: IntentHash,
        /// The requested resource.
        resource: ResourceId,
        /// The reporting worker.
        worker: WorkerId,
        /// The receipt, if the worker has one.
        receipt: Option<Receipt>,
    } = "operation-completed",
    /// A person approved an effect.
    ApprovalGranted {
        /// The approval.
        approval_id: ApprovalId,
        /// The approved intent.
        intent_hash: IntentHash,
    } = "approval-granted",
    /// The ledger released an operation for dispatch under an approval.
    ApprovalUsed {
        /// The approval.
        approval_id: ApprovalId,
        /// The operation.
        operation_id: OperationId,
        /// The operation's intent.
        intent_hash: IntentHash,
    } = "approval-used",
}

impl std::fmt::Display for EventKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(self.as_str())
    }
}

impl Rejection {
    /// Every reason.
    pub const ALL: &'static [Self] = &[
        Self::StaleEpoch,
        Self::UnknownEpoch,
        Self::OtherWorker,
        Self::Sealed,
        Self::VersionConflict,
        Self::IdentityCollision,
        Self::AttemptClosed,
        Self::Misconfigured,
    ];
}

impl Event {
    /// Returns the resource that the event names, if any.
    pub fn resource(&self) -> Option<&ResourceId> {
        match self {
            Self::LeaseGranted { lease, .. } | Self::LeaseRenewed { lease } => {
                Some(&lease.resource)
            }
            Self::IntentRequested { resource, .. }
            | Self::LeaseEnded { resource, .. }
            | Self::FenceAdvanced { resource, .. }
            | Self::TakeoverComplete { resource, .. }
            | Self::LeasesVoided { resource, .. }
            | Self::ResourceRecreated { resource, .. }
            | Self::OperationClaimed { resource, .. }
            | Self::Dispatched { resource, .. }
            | Self::EffectRejected { resource, .. }
            | Self::OperationCompleted { resource, .. } => Some(resource),
            Self::EffectCommitted { receipt, .. } | Self::EffectReplayed { receipt, .. } => {
                Some(&receipt.resource)
            }
            Self::IntentAnswered { .. }
            | Self::StatusChanged { .. }
            | Self::IdentityCollision { .. }
            | Self::OutcomeUnknown { .. }
            | Self::Reconciled { .. }
            | Self::ApprovalGranted { .. }
            | Self::ApprovalUsed { .. } => None,
        }
    }

    /// Returns the operation that the event names, if any.
    pub fn operation_id(&self) -> Option<&OperationId> {
        match self {
            Self::OperationClaimed { operation_id, .. }
            | Self::StatusChanged { operation_id, .. }
            | Self::OutcomeUnknown { operation_id, .. }
            | Self::Reconciled { operation_id, .. }
            | Self::ApprovalUsed { operation_id, .. }
            | Self::OperationCompleted { operation_id, .. } => Some(operation_id),
            Self::Dispatched { envelope, .. } | Self::EffectRejected { envelope, .. } => {
                Some(&envelope.operation_id)
            }
            Self::EffectCommitted { receipt, .. } | Self::EffectReplayed { receipt, .. } => {
                Some(&receipt.operation_id)
            }
            Self::IdentityCollision { receipt } => Some(&receipt.conflicting_operation_id),
            _ => None,
        }
    }

    /// Returns whether this is a reconcile that resolves the outcome of `attempt`. An effect resolves
    /// every attempt, but "no effect" says nothing about a later one. A reconcile without a number
    /// counts for the attempt that is open.
    #[doc(hidden)]
    pub fn reconciles(&self, attempt: AttemptId) -> bool {
        matches!(self, Self::Reconciled { attempt_id, committed, .. }
            if *committed || *attempt_id >= attempt || *attempt_id == AttemptId::default())
    }

    /// Returns a description of the required name that is empty, if any.
    pub fn lacks(&self) -> Option<&'static str> {
        let is_empty = |name: &str| name.trim().is_empty();
        if self.resource().is_some_and(|resource| is_empty(resource.as_str())) {
            return Some("its resource");
        }
        self.operation_id().is_some_and(|id| is_empty(id.as_str())).then_some("its operation")
    }

    /// Returns the intent that the event names, if any.
    pub fn intent_hash(&self) -> Option<IntentHash> {
        match self {
            Self::IntentRequested { intent_hash, .. }
            | Self::IntentAnswered { intent_hash, .. }
            | Self::OperationClaimed { intent_hash, .. }
            | Self::ApprovalGranted { intent_hash, .. }
            | Self::ApprovalUsed { intent_hash, .. }
            | Self::OperationCompleted { intent_hash, .. } => Some(*intent_hash),
            Self::Dispatched { envelope, .. } | Self::EffectRejected { envelope, .. } => {
                Some(envelope.intent_hash)
            }
            Self::EffectCommitted { receipt, .. } | Self::EffectReplayed { receipt, .. } => {
                Some(receipt.intent_hash)
            }
            _ => None,
        }
    }
}

/// The reason why a lease ended.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LeaseEnd {
    /// The lease expired.
    Expired,
    /// The authority revoked the lease.
    Revoked,
    /// The holder released the lease.
    Released,
    /// Ownership passed to a successor.
    TakenOver,
}

/// The lifecycle status of an operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OperationStatus {
    /// Claimed but not dispatched.
    Prepared,
    /// An attempt may have been sent.
    Dispatched,
    /// The effect committed.
    Committed,
    /// No attempt took effect, and none can any more.
    FailedBeforeEffect,
    /// An attempt was sent, and its outcome is unknown.
    Unknown,
    /// Closed without an attempt.
    NeverSent,
    /// Nothing may be dispatched or completed until a person decides.
    Blocked,
}

impl OperationStatus {
    /// Returns the status as shown in timelines.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Prepared => "prepared",
            Self::Dispatched => "dispatched",
            Self::Committed => "committed",
            Self::FailedBeforeEffect => "failed before effect",
            Self::Unknown => "unknown",
            Self::NeverSent => "never sent",
            Self::Blocked => "blocked",
        }
    }

    /// Returns whether the status can be final.
    pub fn is_settled(self) -> bool {
        match self {
            Self::Committed | Self::FailedBeforeEffect | Self::NeverSent | Self::Blocked => true,
            Self::Prepared | Self::Dispatched | Self::Unknown => false,
        }
    }
}

/// The outcome of a request, as the client sees it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The effect committed.
    Committed,
    /// There was no effect and there will be none.
    Failed,
    /// An operator must intervene.
    Blocked,
}

/// The reason why a destination rejected a mutation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Rejection {
    /// The epoch is older than the fence.
    StaleEpoch,
    /// The epoch is newer than any that the fence knows.
    UnknownEpoch,
    /// The epoch is current, but belongs to another worker.
    OtherWorker,
    /// The fence is closed, because the lease expired or was revoked.
    Sealed,
    /// The resource is not in the expected state.
    VersionConflict,
    /// The same operation id came with another intent.
    IdentityCollision,
    /// The attempt was closed by a reconcile or refused before.
    AttemptClosed,
    /// The fence is misconfigured, so every write is rejected.
    Misconfigured,
}

//! Messages between roles.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::envelope::Envelope;
use crate::event::{OperationStatus, Outcome, Rejection};
use crate::identity::{AgentId, ApprovalId, AttemptId, CallId, OperationId, WorkerId};
use crate::intent::{IntentHash, Payload, PayloadHash, SealedIntent};
use crate::lease::{Epoch, Holder, Lease, Timestamp};
use crate::receipt::Receipt;
use crate::resource::{ResourceId, ResourceVersion};

/// The sender or receiver of a message.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Actor {
    /// An agent.
    Agent(AgentId),
    /// A worker.
    Worker(WorkerId),
    /// The supervisor.
    Supervisor,
    /// The authority.
    Authority,
    /// The ledger.
    Ledger,
    /// The destination.
    Destination,
}

impl Actor {
    /// Returns the actor's name, which is also its host's name.
    pub fn name(&self) -> &str {
        match self {
            Self::Agent(agent) => agent.as_str(),
            Self::Worker(worker) => worker.as_str(),
            Self::Supervisor => "supervisor",
            Self::Authority => "authority",
            Self::Ledger => "ledger",
            Self::Destination => "destination",
        }
    }
}

impl fmt::Display for Actor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// An approval as an agent presents it.
///
/// Approvals are assumed to be signed, so the fields describe the action that was really approved,
/// even if the agent presents it for another.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Consent {
    /// The approval's id.
    pub approval_id: ApprovalId,
    /// The intent that was approved.
    pub intent_hash: IntentHash,
    /// The number of the request that was approved.
    pub request_number: u32,
}

/// A worker's response to an agent.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Answer {
    /// The effect committed. The receipt is absent if the design does not require one.
    Committed(Option<Receipt>),
    /// There was no effect and there will be none.
    Failed,
    /// An operator must intervene.
    Blocked,
}

impl Answer {
    /// Returns the outcome without the receipt.
    pub fn outcome(&self) -> Outcome {
        match self {
            Self::Committed(_) => Outcome::Committed,
            Self::Failed => Outcome::Failed,
            Self::Blocked => Outcome::Blocked,
        }
    }
}

/// The ledger's view of one operation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct EntryView {
    /// The operation.
    pub operation_id: OperationId,
    /// The intent that the ledger has stored for it.
    pub intent_hash: IntentHash,
    /// The operation's status.
    pub status: OperationStatus,
    /// The latest attempt; `AttemptId(0)` before the first.
    pub attempt_id: AttemptId,
    /// The receipt, once committed.
    pub receipt: Option<Receipt>,
    /// Whether the operation is closed to further attempts.
    pub is_closed: bool,
}

macro_rules! messages {
    ($($(#[$meta:meta])* $name:ident { $($(#[$field_meta:meta])* $field:ident: $type:ty),* $(,)? } = $label:literal,)*) => {
        /// A message between roles.
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
        pub enum Message {
            $($(#[$meta])* $name { $($(#[$field_meta])* $field: $type),* },)*
        }

        impl Message {
            /// Returns the name of this kind of message in plans and timelines.
            pub fn kind(&self) -> &'static str {
                match self { $(Self::$name { .. } => $label,)* }
            }

            /// Returns the failpoint that a host passes immediately before sending this message.
            pub fn point_before(&self) -> &'static str {
                match self { $(Self::$name { .. } => concat!("before-", $label),)* }
            }

            /// Every kind of message.
            pub const KINDS: &'static [&'static str] = &[$($label),*];
        }
    };
}

messages! {
    /// Agent or worker to destination: read a resource's state.
    Read {
        /// The resource.
        resource: ResourceId,
        /// The worker's job, or `None` for an agent, which reads before it has an intent.
        intent_hash: Option<IntentHash>,
    } = "read",
    /// The response to `Read`.
    State {
        /// The resource.
        resource: ResourceId,
        /// The current version.
        version: ResourceVersion,
        /// The hash of the last payload written.
        value: Option<PayloadHash>,
        /// The job named in the request.
        intent_hash: Option<IntentHash>,
    } = "state",

    /// Agent to worker: perform an intent.
    Perform {
        /// The id of this call. Each retry has a new one.
        call_id: CallId,
        /// The number of this request, unique among those that this agent waits for.
        request_number: u32,
        /// The time at which the task started, by the agent's clock.
        asked_at: Timestamp,
        /// The approval that the agent presents.
        consent: Consent,
        /// The intent to perform.
        intent: SealedIntent,
        /// The data to write.
        payload: Payload,
    } = "perform",
    /// The response to `Perform`.
    Answered {
        /// The requested intent.
        intent_hash: IntentHash,
        /// The result.
        answer: Answer,
    } = "answered",

    /// Worker to authority: acquire a lease.
    Acquire {
        /// The resource.
        resource: ResourceId,
        /// The time on the worker's clock.
        at: Timestamp,
        /// Whether the worker was denied before, and considers the current lease expired.
        insists: bool,
    } = "acquire",
    /// Authority to worker: the lease is granted and can be used.
    Ready {
        /// The lease.
        lease: Lease,
    } = "ready",
    /// Authority to worker: the resource is already leased.
    Denied {
        /// The resource.
        resource: ResourceId,
    } = "denied",
    /// Worker to authority: renew a lease.
    Renew {
        /// The resource.
        resource: ResourceId,
        /// The epoch that is held.
        epoch: Epoch,
        /// The time on the worker's clock.
        at: Timestamp,
    } = "renew",
    /// Worker to authority: release a lease.
    Release {
        /// The resource.
        resource: ResourceId,
        /// The epoch that was held.
        epoch: Epoch,
    } = "release",
    /// Worker or destination to authority: check that a holder is current. With epoch 0, which is
    /// never issued, a worker instead reads the epoch in the lease record.
    Confirm {
        /// The resource.
        resource: ResourceId,
        /// The holder to check.
        holder: Holder,
    } = "confirm",
    /// The response to `Confirm`.
    Confirmed {
        /// The resource.
        resource: ResourceId,
        /// The holder that was checked.
        holder: Holder,
        /// Whether it is the current one.
        is_current: bool,
    } = "confirmed",

    /// Supervisor to authority: list a worker's leases.
    Inspect {
        /// The suspected worker.
        worker: WorkerId,
    } = "inspect",
    /// The response to `Inspect`.
    Holding {
        /// The worker.
        worker: WorkerId,
        /// Its leases.
        leases: Vec<Lease>,
    } = "holding",
    /// Supervisor to authority: reassign a resource if this epoch is still current.
    TakeOver {
        /// The resource.
        resource: ResourceId,
        /// The epoch that the supervisor observed.
        epoch: Epoch,
        /// The new holder.
        successor: WorkerId,
    } = "take-over",

    /// Authority to destination: admit only this holder, or seal the fence with `None`.
    Admit {
        /// The resource.
        resource: ResourceId,
        /// The epoch that is admitted or sealed.
        epoch: Epoch,
        /// The holder.
        holder: Option<Holder>,
    } = "admit",
    /// Destination to authority: the fence update is durable.
    Admitted {
        /// The resource.
        resource: ResourceId,
        /// The fence's epoch.
        epoch: Epoch,
        /// Whether the fence rejects every holder.
        sealed: bool,
    } = "admitted",

    /// Worker to ledger: get the operation id for an intent.
    Claim {
        /// The intent.
        intent: SealedIntent,
        /// The caller's operation id, if the ledger does not allocate ids.
        proposal: Option<OperationId>,
        /// The approval that came with the request.
        consent: Consent,
        /// The number of the request.
        request_number: u32,
    } = "claim",
    /// Worker to ledger: look up an intent. Used if the claim follows the effect.
    LookUp {
        /// The intent.
        intent_hash: IntentHash,
    } = "look-up",
    /// Ledger to worker: the intent is unknown.
    NotFound {
        /// The intent.
        intent_hash: IntentHash,
    } = "not-found",
    /// Worker to ledger: record an attempt before it is dispatched.
    Dispatch {
        /// The operation.
        operation_id: OperationId,
        /// The intent, which must match the operation's.
        intent_hash: IntentHash,
        /// The latest attempt that the worker knows of.
        after: AttemptId,
    } = "dispatch",
    /// Ledger to worker: the attempt is recorded under this number.
    MayDispatch {
        /// The operation.
        operation_id: OperationId,
        /// The intent.
        intent_hash: IntentHash,
        /// The new attempt.
        attempt_id: AttemptId,
    } = "may-dispatch",
    /// Worker to ledger: record an attempt's outcome.
    Settle {
        /// The operation.
        operation_id: OperationId,
        /// The intent of the worker's job.
        intent_hash: IntentHash,
        /// The attempt; nothing changes if there is a later one.
        attempt_id: AttemptId,
        /// The resulting status.
        status: OperationStatus,
        /// The receipt, if the attempt committed.
        receipt: Option<Receipt>,
    } = "settle",
    /// Worker to ledger: close an operation to further attempts.
    Close {
        /// The operation.
        operation_id: OperationId,
        /// The intent of the worker's job.
        intent_hash: IntentHash,
        /// The latest attempt that the worker knows of; nothing changes if there is a later one.
        attempt_id: AttemptId,
    } = "close",
    /// Ledger to worker: an operation's current entry.
    Entry {
        /// The intent that the worker asked about.
        intent_hash: IntentHash,
        /// The operation.
        entry: EntryView,
    } = "entry",

    /// Worker to destination: apply a mutation.
    Apply {
        /// The ids of the operation and attempt.
        envelope: Envelope,
        /// The resource to change.
        resource: ResourceId,
        /// The lease holder that sends the write.
        holder: Holder,
        /// The expected version, or `None` for an unconditional write.
        expected: Option<ResourceVersion>,
        /// The data to write.
        payload: Payload,
    } = "apply",
    /// Destination to worker: the operation committed with this receipt.
    Applied {
        /// The intent that came with the mutation.
        intent_hash: IntentHash,
        /// The attempt that this answers.
        attempt_id: AttemptId,
        /// The receipt, which can be from an earlier attempt.
        receipt: Receipt,
    } = "applied",
    /// Destination to worker: the attempt was rejected and can no longer commit.
    Rejected {
        /// The operation.
        operation_id: OperationId,
        /// The intent that came with the mutation.
        intent_hash: IntentHash,
        /// The attempt.
        attempt_id: AttemptId,
        /// The reason for the rejection.
        reason: Rejection,
    } = "rejected",
    /// Worker to destination: report an operation's outcome, and close its attempts up to this one
    /// so that the outcome stays true.
    Reconcile {
        /// The operation.
        operation_id: OperationId,
        /// The intent of the worker's job.
        intent_hash: IntentHash,
        /// The latest attempt that may have been dispatched.
        attempt_id: AttemptId,
    } = "reconcile",
    /// The response to `Reconcile`.
    Reconciled {
        /// The operation.
        operation_id: OperationId,
        /// The intent that the worker asked about.
        intent_hash: IntentHash,
        /// The latest attempt that is closed.
        attempt_id: AttemptId,
        /// The receipt, if the operation committed.
        receipt: Option<Receipt>,
    } = "reconciled",
}

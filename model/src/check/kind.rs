//! The classification of messages for the reductions.

use crate::intent::IntentHash;
use crate::role::Message;
use crate::role::relevance::Fate;

/// What a message is, as far as reductions care.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Facts {
    pub(crate) kind: Kind,
    /// The number of the intent that it is about.
    pub(crate) key: u32,
    /// For a message to the destination: what the answer is about.
    pub(crate) answer: Option<Fate>,
    /// For a message between supervisor and authority: the question that began it is
    /// answered already.
    pub(crate) is_last: bool,
}

/// What a message is, as far as reductions care.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    /// A request for an effect, to a worker.
    Perform,
    /// The ledger's word, to a worker.
    View,
    /// The destination's word about tries.
    Fate(Fate),
    /// To the ledger.
    ToLedger,
    /// A try, or a question about tries, to the destination.
    ToDestination,
    /// About a lease of the past, perhaps: to the authority.
    Lease,
    /// Between supervisor and authority.
    Supervision,
    /// To the fence.
    Admit,
    /// An answer to an agent.
    Answered,
    /// A resource's state.
    State,
    /// A question for it.
    Read,
    /// A lease.
    Ready,
    /// Whether a lease is current: a question or its answer.
    Confirmation,
    /// The destination's word about its fence.
    Fence,
    /// A request for a lease.
    Acquire,
    /// Its refusal.
    Denied,
}

impl Kind {
    /// Whether somebody has asked for it, and may wait for it no longer.
    pub(crate) fn is_reply(self) -> bool {
        match self {
            Self::View
            | Self::Fate(_)
            | Self::Answered
            | Self::State
            | Self::Confirmation
            | Self::Fence
            | Self::Denied => true,
            Self::Perform
            | Self::ToLedger
            | Self::ToDestination
            | Self::Lease
            | Self::Supervision
            | Self::Admit
            | Self::Read
            | Self::Ready
            | Self::Acquire => false,
        }
    }
}

/// What a message is, and which intent it is about.
pub(crate) fn classify(message: &Message) -> (Kind, Option<IntentHash>) {
    match message {
        Message::Perform { intent, .. } => (Kind::Perform, Some(intent.hash())),
        Message::Entry { intent_hash, .. }
        | Message::NotFound { intent_hash }
        | Message::MayDispatch { intent_hash, .. } => (Kind::View, Some(*intent_hash)),
        Message::Applied { intent_hash, attempt_id, .. }
        | Message::Rejected { intent_hash, attempt_id, .. } => {
            (Kind::Fate(Fate::OfTry(*attempt_id)), Some(*intent_hash))
        }
        Message::Reconciled { intent_hash, attempt_id, .. } => {
            (Kind::Fate(Fate::UpTo(*attempt_id)), Some(*intent_hash))
        }
        Message::Claim { intent, .. } => (Kind::ToLedger, Some(intent.hash())),
        Message::LookUp { intent_hash }
        | Message::Dispatch { intent_hash, .. }
        | Message::Settle { intent_hash, .. }
        | Message::Close { intent_hash, .. } => (Kind::ToLedger, Some(*intent_hash)),
        Message::Apply { envelope, .. } => (Kind::ToDestination, Some(envelope.intent_hash)),
        Message::Reconcile { intent_hash, .. } => (Kind::ToDestination, Some(*intent_hash)),
        Message::Release { .. } | Message::Renew { .. } => (Kind::Lease, None),
        Message::Admitted { .. } => (Kind::Fence, None),
        Message::Confirm { .. } | Message::Confirmed { .. } => (Kind::Confirmation, None),
        Message::Inspect { .. } | Message::Holding { .. } | Message::TakeOver { .. } => {
            (Kind::Supervision, None)
        }
        Message::Admit { .. } => (Kind::Admit, None),
        Message::Answered { intent_hash, .. } => (Kind::Answered, Some(*intent_hash)),
        Message::State { intent_hash, .. } => (Kind::State, *intent_hash),
        Message::Read { intent_hash, .. } => (Kind::Read, *intent_hash),
        Message::Ready { .. } => (Kind::Ready, None),
        Message::Acquire { .. } => (Kind::Acquire, None),
        Message::Denied { .. } => (Kind::Denied, None),
    }
}

/// What the destination answers to a message.
pub(crate) fn answer(message: &Message) -> Option<Fate> {
    match message {
        Message::Apply { envelope, .. } => Some(Fate::OfTry(envelope.attempt_id)),
        Message::Reconcile { attempt_id, .. } => Some(Fate::UpTo(*attempt_id)),
        _ => None,
    }
}

//! The classification of messages for the reductions.

use crate::intent::IntentHash;
use crate::role::Message;
use crate::role::relevance::Fate;

/// The properties of a message that the reductions use.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Facts {
    pub(crate) kind: Kind,
    /// The interned hash of its intent.
    pub(crate) key: u32,
    /// For a request to the destination, the outcome that the response reports.
    pub(crate) answer: Option<Fate>,
    /// Whether this supervision message comes after the `Inspect` that began the takeover.
    pub(crate) is_last: bool,
}

/// A class of messages that the reductions treat alike.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    /// An agent's request to a worker.
    Perform,
    /// A response from the ledger.
    View,
    /// The destination's report of an outcome.
    Fate(Fate),
    /// A request to the ledger.
    ToLedger,
    /// `Apply` or `Reconcile`.
    ToDestination,
    /// `Release` or `Renew`.
    Lease,
    /// A message between the supervisor and the authority.
    Supervision,
    /// A fence update.
    Admit,
    /// A response to an agent.
    Answered,
    /// A resource's state.
    State,
    /// A request for a resource's state.
    Read,
    /// A lease grant.
    Ready,
    /// `Confirm` or `Confirmed`.
    Confirmation,
    /// The acknowledgement of a fence update.
    Fence,
    /// A lease request.
    Acquire,
    /// The denial of a lease request.
    Denied,
}

impl Kind {
    /// Whether this is a response, which its receiver may have stopped waiting for.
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

/// Returns the class of a message and its intent.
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

/// The outcome that the destination reports in response to a message.
pub(crate) fn answer(message: &Message) -> Option<Fate> {
    match message {
        Message::Apply { envelope, .. } => Some(Fate::OfTry(envelope.attempt_id)),
        Message::Reconcile { attempt_id, .. } => Some(Fate::UpTo(*attempt_id)),
        _ => None,
    }
}

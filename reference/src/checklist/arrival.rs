//! What reaches somebody, for those who want to know of it.
//!
//! Events tell what was decided. Some rows are about what it was decided on: a write that arrives under
//! an old lease, a claim that comes a second time. Code that [shows](holdover_engine::world::show) these has such
//! rows judged exactly. Where nothing is shown, a write counts as arrived when it is decided about, and
//! a claim when it is made durable.

use holdover_engine::world::Sight;
use holdover_model::envelope::Envelope;
use holdover_model::event::Event;
use holdover_model::identity::{AttemptId, OperationId, WorkerId};
use holdover_model::intent::{IntentHash, SealedIntent};
use holdover_model::lease::{Holder, Timestamp};
use holdover_model::resource::ResourceId;

/// Something that has just arrived at the calling host.
///
/// ```
/// use holdover::row::Arrival;
/// use holdover::situation;
/// use holdover::world::{Sight, show};
///
/// let leases = holdover::system("leases", |world| {
///     world.client("authority", || async {
///         // Where a request has just been read from a connection:
///         show(&Arrival::Request { worker: "worker-A".into(), at: Default::default() });
///     });
/// });
/// let asks = situation!("asks", "A worker asks for a lease.", Sight::Shown { what, .. }
///     if matches!(what.downcast_ref(), Some(Arrival::Request { .. })));
/// assert_eq!(leases.sweep().situations([asks]).runs(1).run().reached("asks"), 1);
/// ```
#[derive(Clone, Debug)]
pub enum Arrival {
    /// A write, at the destination.
    Write {
        /// The host that has sent it.
        from: String,
        /// What came with it.
        envelope: Envelope,
        /// What it would change.
        resource: ResourceId,
        /// The authority under which it was sent.
        holder: Holder,
    },
    /// A claim of an operation id, at the ledger.
    Claim {
        /// The host that has sent it.
        from: String,
        /// For what.
        intent: SealedIntent,
        /// The id that it brings along, if it does.
        proposal: Option<OperationId>,
    },
    /// A request for a lease, or for more time, at the authority.
    Request {
        /// Who asks.
        worker: WorkerId,
        /// What time it takes it to be.
        at: Timestamp,
    },
}

/// One try of one operation.
pub type Try = (OperationId, AttemptId);

/// The try that a destination has decided about, if this is such an event.
///
/// ```
/// use holdover::row::decided;
/// use holdover_model::event::Event;
/// use holdover_model::identity::AttemptId;
///
/// # use holdover_model::{lease::{Epoch, Holder}, receipt::Receipt};
/// # let receipt = Receipt {
/// #     operation_id: "op-1".into(),
/// #     intent_hash: serde_json::from_str(&format!("\"sha256:{}\"", "0".repeat(64))).unwrap(),
/// #     attempt_id: AttemptId(1),
/// #     resource: "till".into(),
/// #     holder: Holder { worker: "worker-A".into(), epoch: Epoch(1) },
/// #     version_before: Default::default(),
/// #     version_after: Default::default(),
/// #     payload_hash: holdover_model::intent::PayloadHash::of(b""),
/// # };
/// // The second try is answered from the receipt of the first.
/// let replayed = Event::EffectReplayed { receipt, attempt_id: AttemptId(2) };
/// assert_eq!(decided(&replayed), Some(("op-1".into(), AttemptId(2))));
///
/// let unknown = Event::OutcomeUnknown { operation_id: "op-1".into(), attempt_id: AttemptId(2) };
/// assert_eq!(decided(&unknown), None, "that is what a worker says");
/// ```
pub fn decided(event: &Event) -> Option<Try> {
    match event {
        Event::EffectCommitted { receipt, .. } => {
            Some((receipt.operation_id.clone(), receipt.attempt_id))
        }
        Event::EffectRejected { envelope, .. } => {
            Some((envelope.operation_id.clone(), envelope.attempt_id))
        }
        Event::EffectReplayed { receipt, attempt_id } => {
            Some((receipt.operation_id.clone(), *attempt_id))
        }
        _ => None,
    }
}

/// Every claim of a run, as it arrives.
#[derive(Default)]
pub(super) struct Claims {
    are_shown: bool,
}

/// A claim that has arrived.
pub(super) struct Claim<'a> {
    pub(super) at_ns: u64,
    /// Where.
    pub(super) host: &'a str,
    /// From whom, if that is known.
    pub(super) from: Option<&'a str>,
    pub(super) intent_hash: IntentHash,
    /// The whole intent, and the id that it brings along, if they are known.
    pub(super) intent: Option<&'a SealedIntent>,
    pub(super) proposal: Option<&'a OperationId>,
}

impl Claims {
    pub(super) fn next<'a>(&mut self, sight: &Sight<'a>) -> Option<Claim<'a>> {
        match *sight {
            Sight::Shown { at_ns, host, what } => {
                let Arrival::Claim { from, intent, proposal } = what.downcast_ref()? else {
                    return None;
                };
                self.are_shown = true;
                let (intent_hash, proposal) = (intent.hash(), proposal.as_ref());
                let (from, intent) = (Some(from.as_str()), Some(intent));
                Some(Claim { at_ns, host, from, intent_hash, intent, proposal })
            }
            Sight::Event(record) if !self.are_shown => {
                let Some(Event::OperationClaimed { intent_hash, .. }) = record.event.known() else {
                    return None;
                };
                Some(Claim {
                    at_ns: record.at_ns,
                    host: &record.host,
                    from: None,
                    intent_hash: *intent_hash,
                    intent: None,
                    proposal: None,
                })
            }
            _ => None,
        }
    }
}

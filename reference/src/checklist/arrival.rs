//! Incoming requests, as the checklist observes them.

use holdover_engine::world::Sight;
use holdover_model::envelope::Envelope;
use holdover_model::event::Event;
use holdover_model::identity::{AttemptId, OperationId, WorkerId};
use holdover_model::intent::{IntentHash, SealedIntent};
use holdover_model::lease::{Holder, Timestamp};
use holdover_model::resource::ResourceId;

/// A request that has just arrived at the calling host.
///
/// Events record decisions, but some rows depend on when a request arrived. Pass arrivals to
/// [`show`](holdover_engine::world::show) to have those rows checked exactly. Otherwise a write
/// counts as arrived when it is decided, and a claim when it is persisted.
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
        /// The sending host.
        from: String,
        /// The operation's identifiers.
        envelope: Envelope,
        /// The target resource.
        resource: ResourceId,
        /// The authority under which it was sent.
        holder: Holder,
    },
    /// A claim of an operation id, at the ledger.
    Claim {
        /// The sending host.
        from: String,
        /// The claimed intent.
        intent: SealedIntent,
        /// The operation id that the sender proposes, if any.
        proposal: Option<OperationId>,
    },
    /// A request to acquire or renew a lease, at the authority.
    Request {
        /// The requesting worker.
        worker: WorkerId,
        /// The worker's timestamp.
        at: Timestamp,
    },
}

/// One attempt of one operation.
pub(crate) type Try = (OperationId, AttemptId);

/// Returns the attempt that `event` commits, rejects or replays, if any.
pub(crate) fn decided(event: &Event) -> Option<Try> {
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

/// Extracts claims from shown arrivals or, if the system shows none, from events.
#[derive(Default)]
pub(super) struct Claims {
    are_shown: bool,
}

pub(super) struct Claim<'a> {
    pub(super) at_ns: u64,
    /// The receiving host.
    pub(super) host: &'a str,
    /// The sending host, if known.
    pub(super) from: Option<&'a str>,
    pub(super) intent_hash: IntentHash,
    /// The intent and the proposed id are known only if the arrival was shown.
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

#[cfg(test)]
mod tests {
    use holdover_model::intent::PayloadHash;
    use holdover_model::lease::Epoch;
    use holdover_model::receipt::Receipt;
    use holdover_model::resource::ResourceVersion;

    use super::*;

    #[test]
    fn a_replay_decides_the_retry_and_a_timeout_decides_nothing() {
        let receipt = Receipt {
            operation_id: "op-1".into(),
            intent_hash: IntentHash::UNKNOWN,
            attempt_id: AttemptId(1),
            resource: "till".into(),
            holder: Holder { worker: "worker-A".into(), epoch: Epoch(1) },
            version_before: ResourceVersion::default(),
            version_after: ResourceVersion::default(),
            payload_hash: PayloadHash::of(b""),
        };
        let attempt_id = AttemptId(2);
        assert_eq!(
            decided(&Event::EffectReplayed { receipt, attempt_id }),
            Some(("op-1".into(), attempt_id))
        );
        assert_eq!(
            decided(&Event::OutcomeUnknown { operation_id: "op-1".into(), attempt_id }),
            None
        );
    }
}

//! Validation of a worker's events for one operation.
//!
//! A worker keeps nothing that matters, so each of its events has to make sense to one that has just started: it is
//! asked for the intent, and everybody whom it asks answers as the event wants it. Only what is in flight is remembered.

use super::job::Job;
use super::ledger::{self, FRESH, is_forgetful};
use super::plain::plain;
use super::play::{Clock, Input};
use super::search::{Due, Search};
use crate::design::identity::Claimed;
use crate::design::recovery::OnRefused;
use crate::event::{Event, OperationStatus};
use crate::identity::{AttemptId, OperationId};
use crate::intent::SealedIntent;
use crate::lease::{Epoch, Holder, Lease, Timestamp};
use crate::role::worker::Stage;
use crate::role::{Actor, Message, Signal};

/// How many tries of one operation are remembered.
const FLIGHTS_MAX: usize = 8;

/// A try that a worker has sent.
#[derive(Clone, Debug)]
struct Flight {
    job: Job,
    /// Whether it counts as unanswered.
    is_unknown: bool,
}

/// What is known of the tries of one operation.
#[derive(Clone, Debug, Default)]
pub(super) struct Strand {
    flights: Vec<Flight>,
}

/// The event as a worker of a hidden step says it: where claims follow effects, it makes up the id.
fn named(search: &Search<'_>, mut event: Event) -> Event {
    let fresh = || OperationId::new(FRESH);
    if search.design.identity().claimed() == Claimed::AfterEffect {
        match &mut event {
            Event::Dispatched { envelope, .. } => envelope.operation_id = fresh(),
            Event::OutcomeUnknown { operation_id, .. } => *operation_id = fresh(),
            _ => {}
        }
    }
    event
}

/// What is known after this event, if a worker can say it.
pub(super) fn takes(
    search: &mut Search<'_>,
    known: Option<&Strand>,
    entry: Option<&ledger::Strand>,
    said: &Event,
) -> Option<Strand> {
    let event = &named(search, plain(said));
    let mut strand = known.cloned().unwrap_or_default();
    let claimed_for = |intent_hash| {
        let entry = entry.filter(|_| search.others.is_some());
        entry.map_or(intent_hash, ledger::Strand::intent_hash)
    };
    match said {
        Event::Dispatched { envelope, holder, .. } => {
            let job = Job {
                operation_id: envelope.operation_id.clone(),
                intent_hash: envelope.intent_hash,
                claimed_for: claimed_for(envelope.intent_hash),
                attempt_id: envelope.attempt_id,
                holder: holder.clone(),
                committed: None,
            };
            let is_claimed = search.others.is_none()
                || is_forgetful(search)
                || search.design.identity().claimed() == Claimed::AfterEffect
                || entry.is_some_and(|entry| {
                    entry.lets_leave(search, &job.operation_id, job.attempt_id)
                });
            if !is_claimed {
                search.unexplained.before = Some(Event::StatusChanged {
                    operation_id: job.operation_id.clone(),
                    from: entry.map_or(OperationStatus::Prepared, ledger::Strand::status),
                    to: OperationStatus::Dispatched,
                });
                return None;
            }
            let earlier =
                strand.flights.iter().position(|flight| flight.job.attempt_id == job.attempt_id);
            // Who has lost the claim on a try sends it all the same, where nobody looks.
            let can_be_double = search.design.recovery().on_refused() == OnRefused::GoOn;
            let is_new = earlier.is_none() || is_forgetful(search) || can_be_double;
            let leaves = is_new && {
                let (worker, latest) = job.begun(search.design);
                search.leads(worker, Clock::Early, vec![latest], event).is_some()
            };
            if !leaves {
                // The ledger lets each try leave once: only a transport sends it again.
                let first = &strand.flights[earlier?].job;
                let intent = SealedIntent::known_by(first.intent_hash);
                let lease = Lease {
                    resource: intent.record().target.resource_id(),
                    worker: job.holder.worker.clone(),
                    epoch: job.holder.epoch,
                    expires_at: Timestamp { unix_ns: u64::MAX },
                };
                let worker = first.sent(search.design);
                let ready = Input::Hears(Actor::Authority, Message::Ready { lease });
                search.leads(worker, Clock::Early, vec![ready], event)?;
            }
            strand.flights.retain(|flight| flight.job.attempt_id != job.attempt_id);
            if strand.flights.len() == FLIGHTS_MAX {
                strand.flights.remove(0);
            }
            strand.flights.push(Flight { job, is_unknown: false });
            Some(strand)
        }
        Event::OutcomeUnknown { operation_id, attempt_id } => {
            let attempt_id = *attempt_id;
            let place =
                strand.flights.iter().position(|flight| flight.job.attempt_id == attempt_id);
            let job = match place {
                Some(place) if strand.flights[place].is_unknown => return None,
                Some(place) => strand.flights[place].job.clone(),
                None if search.others.is_some() => return None,
                None => Job::of_try(operation_id, attempt_id),
            };
            let worker = job.sent(search.design);
            let timeout = Signal::JobTimeout(job.intent_hash, Stage::InFlight(attempt_id));
            search.leads(worker, Clock::Early, vec![Input::Gets(timeout)], event)?;
            for due in &mut search.due {
                if let Due::Exactly(Event::Dispatched { envelope, .. }) = due {
                    envelope.operation_id = operation_id.clone();
                }
            }
            if let Some(place) = place {
                strand.flights[place].is_unknown = true;
            }
            Some(strand)
        }
        Event::OperationCompleted { operation_id, intent_hash, worker, receipt, .. } => {
            if !ledger::holds(search, operation_id, *intent_hash, receipt.as_ref()) {
                return None;
            }
            let job = Job {
                intent_hash: *intent_hash,
                claimed_for: claimed_for(*intent_hash),
                holder: Holder { worker: worker.clone(), epoch: Epoch(1) },
                committed: Some(receipt.clone()),
                ..Job::of_try(operation_id, AttemptId(1))
            };
            let (worker, latest) = job.begun(search.design);
            search.leads(worker, Clock::Early, vec![latest], event)?;
            Some(strand)
        }
        _ => None,
    }
}

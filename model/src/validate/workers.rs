//! Validation of a worker's events for one operation.
//!
//! Workers have no relevant durable state, so each event is explained by a new worker that receives
//! the intent and suitable responses. Only dispatched attempts are tracked.

use super::job::Job;
use super::ledger::{self, FRESH, is_forgetful};
use super::normalize::normalize;
use super::play::{Clock, Input};
use super::search::{Pending, Search};
use crate::design::identity::Claimed;
use crate::design::recovery::OnRefused;
use crate::event::{Event, OperationStatus};
use crate::identity::{AttemptId, OperationId};
use crate::intent::SealedIntent;
use crate::lease::{Epoch, Holder, Lease, Timestamp};
use crate::role::worker::Stage;
use crate::role::{Actor, Message, Signal};

/// The number of attempts tracked per operation.
const ATTEMPTS_MAX: usize = 8;

/// A dispatched attempt.
#[derive(Clone, Debug)]
struct Attempt {
    job: Job,
    /// Whether it timed out.
    is_unknown: bool,
}

/// The tracked attempts of one operation.
#[derive(Clone, Debug, Default)]
pub(super) struct State {
    attempts: Vec<Attempt>,
}

/// Substitutes the id that a replayed worker generates, if claims follow effects.
fn with_generated_id(search: &Search<'_>, mut event: Event) -> Event {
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

/// Returns the state after this event, or `None` if a worker cannot emit it.
pub(super) fn explain(
    search: &mut Search<'_>,
    known: Option<&State>,
    entry: Option<&ledger::State>,
    observed: &Event,
) -> Option<State> {
    let event = &with_generated_id(search, normalize(observed));
    let mut state = known.cloned().unwrap_or_default();
    let claimed_for = |intent_hash| {
        let entry = entry.filter(|_| search.history.is_some());
        entry.map_or(intent_hash, ledger::State::intent_hash)
    };
    match observed {
        Event::Dispatched { envelope, holder, .. } => {
            let job = Job {
                operation_id: envelope.operation_id.clone(),
                intent_hash: envelope.intent_hash,
                claimed_for: claimed_for(envelope.intent_hash),
                attempt_id: envelope.attempt_id,
                holder: holder.clone(),
                committed: None,
            };
            let is_claimed = search.history.is_none()
                || is_forgetful(search)
                || search.design.identity().claimed() == Claimed::AfterEffect
                || entry.is_some_and(|entry| {
                    entry.allows_dispatch(search, &job.operation_id, job.attempt_id)
                });
            if !is_claimed {
                search.unexplained.before = Some(Event::StatusChanged {
                    operation_id: job.operation_id.clone(),
                    from: entry.map_or(OperationStatus::Prepared, ledger::State::status),
                    to: OperationStatus::Dispatched,
                });
                return None;
            }
            let earlier =
                state.attempts.iter().position(|attempt| attempt.job.attempt_id == job.attempt_id);
            // Some designs dispatch an attempt even though the ledger refused it.
            let may_duplicate = search.design.recovery().on_refused() == OnRefused::GoOn;
            let is_new = earlier.is_none() || is_forgetful(search) || may_duplicate;
            let is_dispatched = is_new && {
                let (worker, latest) = job.before_dispatch(search.design);
                search.try_inputs(worker, Clock::Early, vec![latest], event).is_some()
            };
            if !is_dispatched {
                // The ledger permits each attempt once, so this can only be a transport's resend.
                let first = &state.attempts[earlier?].job;
                let intent = SealedIntent::known_by(first.intent_hash);
                let lease = Lease {
                    resource: intent.record().target.resource_id(),
                    worker: job.holder.worker.clone(),
                    epoch: job.holder.epoch,
                    expires_at: Timestamp { unix_ns: u64::MAX },
                };
                let worker = first.sent(search.design);
                let ready = Input::Message(Actor::Authority, Message::Ready { lease });
                search.try_inputs(worker, Clock::Early, vec![ready], event)?;
            }
            state.attempts.retain(|attempt| attempt.job.attempt_id != job.attempt_id);
            if state.attempts.len() == ATTEMPTS_MAX {
                state.attempts.remove(0);
            }
            state.attempts.push(Attempt { job, is_unknown: false });
            Some(state)
        }
        Event::OutcomeUnknown { operation_id, attempt_id } => {
            let attempt_id = *attempt_id;
            let index =
                state.attempts.iter().position(|attempt| attempt.job.attempt_id == attempt_id);
            let job = match index {
                Some(index) if state.attempts[index].is_unknown => return None,
                Some(index) => state.attempts[index].job.clone(),
                None if search.history.is_some() => return None,
                None => Job::of_attempt(operation_id, attempt_id),
            };
            let worker = job.sent(search.design);
            let timeout = Signal::JobTimeout(job.intent_hash, Stage::InFlight(attempt_id));
            search.try_inputs(worker, Clock::Early, vec![Input::Signal(timeout)], event)?;
            for pending in &mut search.pending {
                if let Pending::Exactly(Event::Dispatched { envelope, .. }) = pending {
                    envelope.operation_id = operation_id.clone();
                }
            }
            if let Some(index) = index {
                state.attempts[index].is_unknown = true;
            }
            Some(state)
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
                ..Job::of_attempt(operation_id, AttemptId(1))
            };
            let (worker, latest) = job.before_dispatch(search.design);
            search.try_inputs(worker, Clock::Early, vec![latest], event)?;
            Some(state)
        }
        _ => None,
    }
}

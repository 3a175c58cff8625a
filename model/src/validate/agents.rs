//! Validation of an agent's events: one request and one response per intent.

use super::ledger;
use super::normalize::placeholder_receipt;
use super::play::{Clock, Input};
use super::search::Search;
use crate::design::identity::Retention;
use crate::event::{Event, Outcome};
use crate::identity::{AgentId, OperationId, WorkerId};
use crate::intent::{IntentHash, Payload, SealedIntent, Target};
use crate::lease::Timestamp;
use crate::role::agent::{Agent, Brief, Progress, Task};
use crate::role::{Actor, Answer, Message};

/// The tracked state of one intent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct State {
    is_requested: bool,
    outcome: Option<Outcome>,
}

/// Returns the state after this event, or `None` if an agent cannot emit it.
pub(super) fn explain(
    search: &mut Search<'_>,
    known: Option<&State>,
    entry: Option<&ledger::State>,
    observed: &Event,
) -> Option<State> {
    let state = known.copied().unwrap_or_default();
    match observed {
        // An intent is recorded once. Retries emit no new event.
        Event::IntentRequested { .. } => {
            (state == State::default()).then_some(State { is_requested: true, ..state })
        }
        Event::IntentAnswered { outcome, .. } => {
            // Workers respond from the ledger's final status.
            let remembers = search.design.identity().retention() == Retention::LongerThanRetries;
            let entry = entry.filter(|_| search.history.is_some() && remembers);
            if entry.is_some_and(|entry| !search.worker_outputs.responds(entry.status(), *outcome))
            {
                return None;
            }
            let intent_hash = IntentHash::UNKNOWN;
            let answers = match outcome {
                Outcome::Committed => {
                    let receipt =
                        placeholder_receipt(OperationId::new("an operation"), intent_hash);
                    vec![Answer::Committed(Some(receipt)), Answer::Committed(None)]
                }
                Outcome::Failed => vec![Answer::Failed],
                Outcome::Blocked => vec![Answer::Blocked],
            };
            let event = Event::IntentAnswered { intent_hash, outcome: *outcome };
            let is_emitted = answers.into_iter().any(|answer| {
                let from = Actor::Worker(WorkerId::new("a worker"));
                let answered = Input::Message(from, Message::Answered { intent_hash, answer });
                let scenario = vec![waiting(intent_hash, state.outcome), answered];
                search.try_inputs(agent(), Clock::Early, scenario, &event).is_some()
            });
            is_emitted.then_some(State { outcome: Some(*outcome), ..state })
        }
        _ => Some(state),
    }
}

/// An agent with one placeholder task.
fn agent() -> Agent {
    let task = Task {
        step_id: "".into(),
        target: Target {
            system: String::new(),
            environment: String::new(),
            resource: String::new(),
        },
        method: String::new(),
        payload: Payload::new(b""),
        approval_id: "".into(),
        is_conditional: false,
        is_approved: true,
    };
    Agent::new(Brief {
        id: AgentId::new("an agent"),
        run_id: "".into(),
        principal: String::new(),
        policy_version: String::new(),
        workers: vec![WorkerId::new("a worker")],
        tasks: vec![task],
        requests_max: None,
    })
}

/// The record of an agent that has sent its request.
fn waiting(intent_hash: IntentHash, outcome: Option<Outcome>) -> Input<Agent> {
    let intent = SealedIntent::known_by(intent_hash);
    Input::Record((0, Progress { intent, asked_at: Timestamp::default(), requests: 1, outcome }))
}

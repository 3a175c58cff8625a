//! Validation of an agent's events: one request and one response per intent.

use super::ledger;
use super::plain::evidence;
use super::play::{Clock, Input};
use super::search::Search;
use crate::design::identity::Retention;
use crate::event::{Event, Outcome};
use crate::identity::{AgentId, OperationId, WorkerId};
use crate::intent::{IntentHash, Payload, SealedIntent, Target};
use crate::lease::Timestamp;
use crate::role::agent::{Agent, Brief, Progress, Task};
use crate::role::{Actor, Answer, Message};

/// What is known of one intent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Strand {
    is_wanted: bool,
    outcome: Option<Outcome>,
}

/// What is known after this event, if an agent can say it.
pub(super) fn takes(
    search: &mut Search<'_>,
    known: Option<&Strand>,
    entry: Option<&ledger::Strand>,
    said: &Event,
) -> Option<Strand> {
    let strand = known.copied().unwrap_or_default();
    match said {
        // An intent is written down once; every later request is another call for it.
        Event::IntentRequested { .. } => {
            (strand == Strand::default()).then_some(Strand { is_wanted: true, ..strand })
        }
        Event::IntentAnswered { outcome, .. } => {
            // A worker answers from what the ledger has told it, and what it has told last stays so.
            let remembers = search.design.identity().retention() == Retention::LongerThanRetries;
            let entry = entry.filter(|_| search.others.is_some() && remembers);
            if entry.is_some_and(|entry| !search.habits.answer(entry.status(), *outcome)) {
                return None;
            }
            let intent_hash = IntentHash::UNKNOWN;
            let answers = match outcome {
                Outcome::Committed => {
                    let receipt = evidence(OperationId::new("an operation"), intent_hash);
                    vec![Answer::Committed(Some(receipt)), Answer::Committed(None)]
                }
                Outcome::Failed => vec![Answer::Failed],
                Outcome::Blocked => vec![Answer::Blocked],
            };
            let event = Event::IntentAnswered { intent_hash, outcome: *outcome };
            let is_said = answers.into_iter().any(|answer| {
                let from = Actor::Worker(WorkerId::new("a worker"));
                let answered = Input::Hears(from, Message::Answered { intent_hash, answer });
                let way = vec![waiting(intent_hash, strand.outcome), answered];
                search.leads(agent(), Clock::Early, way, &event).is_some()
            });
            is_said.then_some(Strand { outcome: Some(*outcome), ..strand })
        }
        _ => Some(strand),
    }
}

/// An agent that has one thing to do, whatever that is.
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

/// It has written its intent down, and perhaps has its answer.
fn waiting(intent_hash: IntentHash, outcome: Option<Outcome>) -> Input<Agent> {
    let intent = SealedIntent::known_by(intent_hash);
    Input::Keeps((0, Progress { intent, asked_at: Timestamp::default(), requests: 1, outcome }))
}

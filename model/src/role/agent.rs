//! The agent: a client that requests effects and awaits responses.
//!
//! An intent is recorded once, with the state that it should replace, and never changes. Each retry
//! is a new call for the same intent, sent to the next worker.

use serde::{Deserialize, Serialize};

use crate::design::recovery::Orphans;
use crate::design::workload::Writes;
use crate::event::{Event, Outcome};
use crate::identity::{AgentId, ApprovalId, CallId, RunId, StepId, WorkerId};
use crate::intent::{Intent, Payload, SealedIntent, Target};
use crate::lease::Timestamp;
use crate::resource::ResourceVersion;
use crate::role::{Actor, Answer, Consent, Context, Delay, Message, Output, Role, Signal};

/// An effect that an agent requests.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Task {
    /// The task's step within the run.
    pub step_id: StepId,
    /// The resource to change.
    pub target: Target,
    /// The kind of change.
    pub method: String,
    /// The data to write.
    pub payload: Payload,
    /// The approval that the agent presents.
    pub approval_id: ApprovalId,
    /// Whether the write is conditional on the state that the agent read.
    pub is_conditional: bool,
    /// Whether the approval was issued for this effect.
    pub is_approved: bool,
}

/// The durable state of one task.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Progress {
    /// The intent.
    pub intent: SealedIntent,
    /// The time at which the task started.
    pub asked_at: Timestamp,
    /// The number of calls made so far.
    pub requests: u32,
    /// The outcome, once it is known.
    pub outcome: Option<Outcome>,
}

/// An agent's durable record: a task's index and its progress.
pub type Record = (usize, Progress);

/// An agent's configuration.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Brief {
    /// The agent's id.
    pub id: AgentId,
    /// The run to which its tasks belong.
    pub run_id: RunId,
    /// The principal on whose behalf it acts.
    pub principal: String,
    /// The version of the policy under which it acts.
    pub policy_version: String,
    /// The workers, in the order in which it tries them.
    pub workers: Vec<WorkerId>,
    /// The effects to request.
    pub tasks: Vec<Task>,
    /// The maximum number of calls per task, or `None` for no limit.
    pub requests_max: Option<u32>,
}

/// The agent's state.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Agent {
    brief: Brief,
    /// The start time of each task that has started.
    pub(super) begun: Vec<Option<Timestamp>>,
    pub(super) progress: Vec<Option<Progress>>,
}

type Out = Output<Record>;

impl Agent {
    /// Creates an agent that has not started any task.
    pub fn new(brief: Brief) -> Self {
        let (begun, progress) = (vec![None; brief.tasks.len()], vec![None; brief.tasks.len()]);
        Self { brief, begun, progress }
    }

    /// Returns the number of tasks.
    pub fn tasks(&self) -> usize {
        self.progress.len()
    }

    /// Returns each task's outcome, or `None` if it has none yet.
    pub fn outcomes(&self) -> impl Iterator<Item = Option<Outcome>> {
        self.progress.iter().map(|progress| progress.as_ref().and_then(|progress| progress.outcome))
    }

    fn persist(&mut self, index: usize, progress: Progress, out: &mut Out) {
        out.records.push((index, progress.clone()));
        self.progress[index] = Some(progress);
    }

    /// Records the intent, which never changes afterwards, and makes the first call.
    fn record_intent(
        &mut self,
        context: Context<'_>,
        index: usize,
        asked_at: Timestamp,
        expected: Option<ResourceVersion>,
        out: &mut Out,
    ) {
        let task = &self.brief.tasks[index];
        let intent = Intent {
            run_id: self.brief.run_id.clone(),
            step_id: task.step_id.clone(),
            principal: self.brief.principal.clone(),
            target: task.target.clone(),
            method: task.method.clone(),
            payload_hash: task.payload.hash(),
            expected_version: expected,
            approval_id: task.approval_id.clone(),
            policy_version: self.brief.policy_version.clone(),
        };
        let intent = intent.seal().expect("the destination's versions are below 2^53");
        if task.is_approved {
            out.events.push(Event::ApprovalGranted {
                approval_id: task.approval_id.clone(),
                intent_hash: intent.hash(),
            });
        }
        out.events.push(Event::IntentRequested {
            intent_hash: intent.hash(),
            resource: intent.record().target.resource_id(),
        });
        let progress = Progress { intent, asked_at, requests: 0, outcome: None };
        self.call(context, index, progress, out);
    }

    /// Sends a task's request to the next worker.
    fn call(&mut self, context: Context<'_>, index: usize, mut progress: Progress, out: &mut Out) {
        if self.brief.requests_max.is_some_and(|max| progress.requests >= max) {
            return;
        }
        let workers = &self.brief.workers;
        let worker = workers[progress.requests as usize % workers.len()].clone();
        progress.requests += 1;
        out.send(
            Actor::Worker(worker),
            Message::Perform {
                call_id: CallId::new(format!(
                    "{}-call-{index}-{}",
                    self.brief.id, progress.requests
                )),
                request_number: progress.requests,
                asked_at: progress.asked_at,
                consent: self.consent(index, &progress.intent),
                intent: progress.intent.clone(),
                payload: self.brief.tasks[index].payload.clone(),
            },
        );
        if context.design.recovery().orphans() == Orphans::AskedAgain {
            out.arm(Delay::AgentTimeout, Signal::TaskTimeout(index, progress.requests));
        }
        self.persist(index, progress, out);
    }

    /// The approval to present. An unapproved task presents one issued for a different effect.
    fn consent(&self, index: usize, intent: &SealedIntent) -> Consent {
        let task = &self.brief.tasks[index];
        let intent_hash = if task.is_approved {
            intent.hash()
        } else {
            let mut approved = intent.record().clone();
            approved.method.push_str(", as approved");
            approved.seal().expect("the original intent was sealable").hash()
        };
        Consent { approval_id: task.approval_id.clone(), intent_hash, request_number: 1 }
    }

    fn read(&self, index: usize, out: &mut Out) {
        let resource = self.brief.tasks[index].target.resource_id();
        out.send(Actor::Destination, Message::Read { resource, intent_hash: None });
        out.arm(Delay::Resend, Signal::TaskTimeout(index, 0));
    }
}

impl Role for Agent {
    type Record = Record;

    fn load(&mut self, (index, progress): Record) {
        if let Some(slot) = self.progress.get_mut(index) {
            *slot = Some(progress);
        }
    }

    fn resume(&mut self, context: Context<'_>, out: &mut Out) {
        for index in 0..self.progress.len() {
            if let Some(progress) = self.progress[index].clone().filter(|p| p.outcome.is_none()) {
                self.call(context, index, progress, out);
            }
        }
    }

    fn receive(&mut self, context: Context<'_>, from: Actor, message: Message, out: &mut Out) {
        match (from, message) {
            (Actor::Destination, Message::State { resource, version, .. }) => {
                for index in 0..self.brief.tasks.len() {
                    let is_waiting = self.progress[index].is_none()
                        && self.brief.tasks[index].target.resource_id() == resource;
                    if let (true, Some(asked_at)) = (is_waiting, self.begun[index]) {
                        self.record_intent(context, index, asked_at, Some(version), out);
                    }
                }
            }
            (Actor::Worker(_), Message::Answered { intent_hash, answer }) => {
                let found = self.progress.iter().position(|progress| {
                    progress.as_ref().is_some_and(|p| p.intent.hash() == intent_hash)
                });
                let Some(index) = found else { return };
                let Some(mut progress) = self.progress[index].clone() else { return };
                let has_evidence = match &answer {
                    Answer::Committed(Some(receipt)) => {
                        receipt.intent_hash == intent_hash
                            || !context.design.identity().compares_hashes()
                    }
                    Answer::Committed(None) => context.design.completes_without_receipt(),
                    Answer::Failed | Answer::Blocked => true,
                };
                if progress.outcome.is_some() || !has_evidence {
                    return;
                }
                let outcome = answer.outcome();
                progress.outcome = Some(outcome);
                out.events.push(Event::IntentAnswered { intent_hash, outcome });
                self.persist(index, progress, out);
            }
            _ => {}
        }
    }

    fn signal(&mut self, context: Context<'_>, signal: Signal, out: &mut Out) {
        match signal {
            Signal::Begin(index)
                if self.begun[index].is_none() && self.progress[index].is_none() =>
            {
                self.begun[index] = Some(context.now);
                if self.brief.tasks[index].is_conditional
                    && context.design.workload().writes() == Writes::Mixed
                {
                    self.read(index, out);
                } else {
                    self.record_intent(context, index, context.now, None, out);
                }
            }
            Signal::TaskTimeout(index, requests) => match self.progress[index].clone() {
                None => self.read(index, out),
                Some(progress) if progress.outcome.is_none() && progress.requests == requests => {
                    self.call(context, index, progress, out);
                }
                Some(_) => {}
            },
            _ => {}
        }
    }
}

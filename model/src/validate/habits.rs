//! The messages that a design's workers can send, found by giving one every possible input.

use std::collections::{BTreeSet, VecDeque};

use super::job::Job;
use super::others::is_later_conflict;
use super::plain::evidence;
use super::play::{Clock, Input, play};
use crate::design::Design;
use crate::event::{OperationStatus, Outcome, Rejection};
use crate::identity::{AttemptId, OperationId};
use crate::intent::{Payload, SealedIntent};
use crate::resource::ResourceVersion;
use crate::role::worker::{Stage, Worker};
use crate::role::{Actor, EntryView, Message, Signal};

/// Why a worker reports what became of a try.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Cause {
    /// The destination has said that there is an effect.
    Effect,
    /// It has said that there is none.
    Refusal,
    /// It has refused a try that was not the first, for the state of the resource.
    Conflict,
    /// There was no answer in time.
    Timeout,
    /// The try has never left.
    NeverSent,
    /// Something else.
    Guess,
}

impl Cause {
    fn of(input: &Input<Worker>) -> Self {
        let Input::Hears(_, message) = input else {
            let is_timeout =
                matches!(input, Input::Gets(Signal::JobTimeout(_, Stage::InFlight(_))));
            return if is_timeout { Self::Timeout } else { Self::Guess };
        };
        match message {
            Message::Applied { .. } | Message::Reconciled { receipt: Some(_), .. } => Self::Effect,
            Message::Rejected { reason, attempt_id, .. }
                if is_later_conflict(*reason, *attempt_id) =>
            {
                Self::Conflict
            }
            Message::Rejected { .. } | Message::Reconciled { .. } => Self::Refusal,
            Message::MayDispatch { .. } | Message::Confirmed { .. } => Self::NeverSent,
            _ => Self::Guess,
        }
    }
}

/// What workers of a design tell others: learnt from one that hears all that it can hear.
#[derive(Clone, Debug, Default)]
pub(super) struct Habits {
    /// The statuses that they report to the ledger, with or without a receipt, and why.
    reported: BTreeSet<(OperationStatus, bool, Cause)>,
    /// What they answer an agent when they hear that its operation has this status; or something else.
    answered: BTreeSet<(Option<OperationStatus>, Outcome)>,
    /// Whether they ask the destination what became of an operation.
    pub(super) reconciles: bool,
}

impl Habits {
    /// How many states of a worker are looked at: beyond these only its counters differ.
    const STATES_MAX: usize = 1_000;

    /// Whether they report this for a cause that can be.
    pub(super) fn reports(
        &self,
        status: OperationStatus,
        has_receipt: bool,
        can_be: impl Fn(Cause) -> bool,
    ) -> bool {
        let is_meant = |(reported, receipt, cause): &(OperationStatus, bool, Cause)| {
            *reported == status && *receipt == has_receipt && can_be(*cause)
        };
        self.reported.iter().any(is_meant)
    }

    /// Whether they answer an agent like this while its operation has this status.
    pub(super) fn answer(&self, status: OperationStatus, outcome: Outcome) -> bool {
        [Some(status), None].into_iter().any(|heard| self.answered.contains(&(heard, outcome)))
    }

    pub(super) fn of(design: &Design) -> Self {
        let job = Job::of_try(&OperationId::new("an operation"), AttemptId(1));
        let mut habits = Self::default();
        let mut seen = BTreeSet::new();
        let worker = Worker::new(job.holder.worker.clone(), None);
        let mut waiting = VecDeque::from([(worker, vec![job.asked()])]);
        while let Some((worker, inputs)) = waiting.pop_front() {
            let cause = inputs.last().map_or(Cause::Guess, Cause::of);
            let heard = inputs.last().and_then(|input| match input {
                Input::Hears(_, Message::Entry { entry, .. }) => Some(entry.status),
                _ => None,
            });
            let (worker, output) = play(design.asked(), worker, Clock::Late, inputs);
            for (to, message) in &output.sends {
                habits.note(message, cause, heard);
                if seen.len() < Self::STATES_MAX && seen.insert((worker.clone(), message.clone())) {
                    let answers = job.answers(to, message);
                    waiting.extend(answers.into_iter().map(|answer| (worker.clone(), answer)));
                }
            }
        }
        habits
    }

    fn note(&mut self, message: &Message, cause: Cause, heard: Option<OperationStatus>) {
        match message {
            Message::Settle { status, receipt, .. } => {
                self.reported.insert((*status, receipt.is_some(), cause));
            }
            Message::Reconcile { .. } => self.reconciles = true,
            Message::Answered { answer, .. } => {
                self.answered.insert((heard, answer.outcome()));
            }
            _ => {}
        }
    }
}

impl Job {
    /// All that may follow from a message of a worker.
    fn answers(&self, to: &Actor, message: &Message) -> Vec<Vec<Input<Worker>>> {
        let intent_hash = self.intent_hash;
        let hears = |message| vec![Input::Hears(to.clone(), message)];
        let is_closed = matches!(message, Message::Close { .. });
        let entry = |status, attempt_id| {
            let receipt = evidence(self.operation_id.clone(), intent_hash);
            let entry = EntryView {
                operation_id: self.operation_id.clone(),
                intent_hash,
                status,
                attempt_id,
                receipt: (status == OperationStatus::Committed).then_some(receipt),
                is_closed,
            };
            hears(Message::Entry { intent_hash, entry })
        };
        match message {
            Message::Confirm { resource, holder } => [true, false]
                .into_iter()
                .map(|is_current| {
                    let (resource, holder) = (resource.clone(), holder.clone());
                    hears(Message::Confirmed { resource, holder, is_current })
                })
                .collect(),
            Message::Read { resource, intent_hash } => [None, Some(Payload::new(b"").hash())]
                .into_iter()
                .map(|value| {
                    let (resource, version) = (resource.clone(), ResourceVersion::default());
                    hears(Message::State { resource, version, value, intent_hash: *intent_hash })
                })
                .collect(),
            Message::Apply { envelope, .. } => {
                let (operation_id, attempt_id) = (&envelope.operation_id, envelope.attempt_id);
                let rejected = |reason: &Rejection| {
                    let (operation_id, reason) = (operation_id.clone(), *reason);
                    hears(Message::Rejected { operation_id, intent_hash, attempt_id, reason })
                };
                let receipt = evidence(operation_id.clone(), intent_hash);
                let timeout = Signal::JobTimeout(intent_hash, Stage::InFlight(attempt_id));
                let mut answers: Vec<_> = Rejection::ALL.iter().map(rejected).collect();
                answers.push(hears(Message::Applied { intent_hash, attempt_id, receipt }));
                answers.push(vec![Input::Gets(timeout)]);
                answers
            }
            Message::Reconcile { operation_id, attempt_id, .. } => {
                let receipt = evidence(operation_id.clone(), intent_hash);
                let reconciled = |receipt| {
                    let (operation_id, attempt_id) = (operation_id.clone(), *attempt_id);
                    hears(Message::Reconciled { operation_id, intent_hash, attempt_id, receipt })
                };
                vec![reconciled(Some(receipt)), reconciled(None)]
            }
            Message::Settle { status, attempt_id, .. } => vec![entry(*status, *attempt_id)],
            Message::Close { attempt_id, .. } => {
                let closed = OperationStatus::FailedBeforeEffect;
                vec![entry(closed, *attempt_id), entry(OperationStatus::NeverSent, *attempt_id)]
            }
            // Others may have been at it.
            Message::Claim { .. } => {
                use OperationStatus::{
                    Blocked, Committed, Dispatched, FailedBeforeEffect, NeverSent, Prepared,
                    Unknown,
                };
                let known =
                    [Dispatched, Committed, FailedBeforeEffect, Unknown, NeverSent, Blocked];
                let entries = known.map(|status| entry(status, AttemptId(1)));
                entries.into_iter().chain([entry(Prepared, AttemptId(0))]).collect()
            }
            // One try after the first is as good as many.
            Message::Dispatch { after, .. } if after.0 > 1 => Vec::new(),
            Message::Dispatch { .. } => {
                let Some(answer) = self.answer(to, message) else { return Vec::new() };
                let resource = SealedIntent::known_by(intent_hash).record().target.resource_id();
                // By its own clock, the lease may be over by now.
                let lapsed = Input::Gets(Signal::LeaseLapsed(resource, self.holder.epoch));
                vec![vec![answer.clone()], vec![lapsed, answer]]
            }
            _ => self.answer(to, message).map(|answer| vec![answer]).into_iter().collect(),
        }
    }
}

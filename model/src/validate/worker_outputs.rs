//! The messages that a design's workers can send, found by giving one every possible input.

use std::collections::{BTreeSet, VecDeque};

use super::history::is_later_conflict;
use super::job::Job;
use super::normalize::placeholder_receipt;
use super::play::{Clock, Input, play};
use crate::design::Design;
use crate::event::{OperationStatus, Outcome, Rejection};
use crate::identity::{AttemptId, OperationId};
use crate::intent::{Payload, SealedIntent};
use crate::resource::ResourceVersion;
use crate::role::worker::{Stage, Worker};
use crate::role::{Actor, EntryView, Message, Signal};

/// The input that makes a worker report an attempt's outcome.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Cause {
    /// The destination reported a commit.
    Effect,
    /// The destination reported that there was no effect.
    Refusal,
    /// A retry was rejected with a version conflict.
    Conflict,
    /// The attempt timed out.
    Timeout,
    /// The attempt was never sent.
    NeverSent,
    /// Any other input.
    Other,
}

impl Cause {
    fn of(input: &Input<Worker>) -> Self {
        let Input::Message(_, message) = input else {
            let is_timeout =
                matches!(input, Input::Signal(Signal::JobTimeout(_, Stage::InFlight(_))));
            return if is_timeout { Self::Timeout } else { Self::Other };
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
            _ => Self::Other,
        }
    }
}

/// The messages that a design's workers can send.
#[derive(Clone, Debug, Default)]
pub(super) struct WorkerOutputs {
    /// Each status reported to the ledger, with whether it had a receipt and its cause.
    reported: BTreeSet<(OperationStatus, bool, Cause)>,
    /// Each outcome sent to an agent, with the ledger status that triggered it, if any.
    answered: BTreeSet<(Option<OperationStatus>, Outcome)>,
    /// Whether workers send `Reconcile`.
    pub(super) reconciles: bool,
}

impl WorkerOutputs {
    /// The exploration limit. Further states of a worker differ only in their counters.
    const STATES_MAX: usize = 1_000;

    /// Whether workers report this status for a possible cause.
    pub(super) fn reports(
        &self,
        status: OperationStatus,
        has_receipt: bool,
        is_possible: impl Fn(Cause) -> bool,
    ) -> bool {
        let is_match = |(reported, receipt, cause): &(OperationStatus, bool, Cause)| {
            *reported == status && *receipt == has_receipt && is_possible(*cause)
        };
        self.reported.iter().any(is_match)
    }

    /// Whether workers can send this outcome while the operation has this status.
    pub(super) fn responds(&self, status: OperationStatus, outcome: Outcome) -> bool {
        [Some(status), None]
            .into_iter()
            .any(|ledger_status| self.answered.contains(&(ledger_status, outcome)))
    }

    pub(super) fn of(design: &Design) -> Self {
        let job = Job::of_attempt(&OperationId::new("an operation"), AttemptId(1));
        let mut worker_outputs = Self::default();
        let mut seen = BTreeSet::new();
        let worker = Worker::new(job.holder.worker.clone(), None);
        let mut waiting = VecDeque::from([(worker, vec![job.request()])]);
        while let Some((worker, inputs)) = waiting.pop_front() {
            let cause = inputs.last().map_or(Cause::Other, Cause::of);
            let ledger_status = inputs.last().and_then(|input| match input {
                Input::Message(_, Message::Entry { entry, .. }) => Some(entry.status),
                _ => None,
            });
            let (worker, output) = play(design.asked(), worker, Clock::Late, inputs);
            for (to, message) in &output.sends {
                worker_outputs.note(message, cause, ledger_status);
                if seen.len() < Self::STATES_MAX && seen.insert((worker.clone(), message.clone())) {
                    let answers = job.answers(to, message);
                    waiting.extend(answers.into_iter().map(|answer| (worker.clone(), answer)));
                }
            }
        }
        worker_outputs
    }

    fn note(&mut self, message: &Message, cause: Cause, ledger_status: Option<OperationStatus>) {
        match message {
            Message::Settle { status, receipt, .. } => {
                self.reported.insert((*status, receipt.is_some(), cause));
            }
            Message::Reconcile { .. } => self.reconciles = true,
            Message::Answered { answer, .. } => {
                self.answered.insert((ledger_status, answer.outcome()));
            }
            _ => {}
        }
    }
}

impl Job {
    /// Every sequence of inputs that can follow a worker's message.
    fn answers(&self, to: &Actor, message: &Message) -> Vec<Vec<Input<Worker>>> {
        let intent_hash = self.intent_hash;
        let reply = |message| vec![Input::Message(to.clone(), message)];
        let is_closed = matches!(message, Message::Close { .. });
        let entry = |status, attempt_id| {
            let receipt = placeholder_receipt(self.operation_id.clone(), intent_hash);
            let entry = EntryView {
                operation_id: self.operation_id.clone(),
                intent_hash,
                status,
                attempt_id,
                receipt: (status == OperationStatus::Committed).then_some(receipt),
                is_closed,
            };
            reply(Message::Entry { intent_hash, entry })
        };
        match message {
            Message::Confirm { resource, holder } => [true, false]
                .into_iter()
                .map(|is_current| {
                    let (resource, holder) = (resource.clone(), holder.clone());
                    reply(Message::Confirmed { resource, holder, is_current })
                })
                .collect(),
            Message::Read { resource, intent_hash } => [None, Some(Payload::new(b"").hash())]
                .into_iter()
                .map(|value| {
                    let (resource, version) = (resource.clone(), ResourceVersion::default());
                    reply(Message::State { resource, version, value, intent_hash: *intent_hash })
                })
                .collect(),
            Message::Apply { envelope, .. } => {
                let (operation_id, attempt_id) = (&envelope.operation_id, envelope.attempt_id);
                let rejected = |reason: &Rejection| {
                    let (operation_id, reason) = (operation_id.clone(), *reason);
                    reply(Message::Rejected { operation_id, intent_hash, attempt_id, reason })
                };
                let receipt = placeholder_receipt(operation_id.clone(), intent_hash);
                let timeout = Signal::JobTimeout(intent_hash, Stage::InFlight(attempt_id));
                let mut answers: Vec<_> = Rejection::ALL.iter().map(rejected).collect();
                answers.push(reply(Message::Applied { intent_hash, attempt_id, receipt }));
                answers.push(vec![Input::Signal(timeout)]);
                answers
            }
            Message::Reconcile { operation_id, attempt_id, .. } => {
                let receipt = placeholder_receipt(operation_id.clone(), intent_hash);
                let reconciled = |receipt| {
                    let (operation_id, attempt_id) = (operation_id.clone(), *attempt_id);
                    reply(Message::Reconciled { operation_id, intent_hash, attempt_id, receipt })
                };
                vec![reconciled(Some(receipt)), reconciled(None)]
            }
            Message::Settle { status, attempt_id, .. } => vec![entry(*status, *attempt_id)],
            Message::Close { attempt_id, .. } => {
                let closed = OperationStatus::FailedBeforeEffect;
                vec![entry(closed, *attempt_id), entry(OperationStatus::NeverSent, *attempt_id)]
            }
            // Other workers may have left the operation in any status.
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
            // One retry is representative of all later ones.
            Message::Dispatch { after, .. } if after.0 > 1 => Vec::new(),
            Message::Dispatch { .. } => {
                let Some(answer) = self.answer(to, message) else { return Vec::new() };
                let resource = SealedIntent::known_by(intent_hash).record().target.resource_id();
                // The lease may have expired by the worker's clock.
                let lapsed = Input::Signal(Signal::LeaseLapsed(resource, self.holder.epoch));
                vec![vec![answer.clone()], vec![lapsed, answer]]
            }
            _ => self.answer(to, message).map(|answer| vec![answer]).into_iter().collect(),
        }
    }
}

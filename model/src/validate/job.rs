//! A worker's job, and the responses that advance it.

use super::play::{Clock, Input, play};
use crate::design::Design;
use crate::design::asked::Asked;
use crate::event::OperationStatus;
use crate::identity::{AgentId, AttemptId, OperationId, WorkerId};
use crate::intent::{IntentHash, Payload, SealedIntent};
use crate::lease::{Epoch, Holder, Lease, Timestamp};
use crate::receipt::Receipt;
use crate::resource::ResourceVersion;
use crate::role::worker::Worker;
use crate::role::{Actor, Consent, EntryView, Message};

/// A worker's job, reconstructed from an event.
#[derive(Clone, Debug)]
pub(super) struct Job {
    pub(super) operation_id: OperationId,
    pub(super) intent_hash: IntentHash,
    /// The intent in the ledger's entry.
    pub(super) claimed_for: IntentHash,
    pub(super) attempt_id: AttemptId,
    pub(super) holder: Holder,
    /// The receipt in the ledger's entry, if the operation is committed.
    #[expect(clippy::option_option, reason = "a committed entry can lack a receipt")]
    pub(super) committed: Option<Option<Receipt>>,
}

impl Job {
    pub(super) fn of_attempt(operation_id: &OperationId, attempt_id: AttemptId) -> Self {
        Self {
            operation_id: operation_id.clone(),
            intent_hash: IntentHash::UNKNOWN,
            claimed_for: IntentHash::UNKNOWN,
            attempt_id,
            holder: Holder { worker: WorkerId::new("a worker"), epoch: Epoch(1) },
            committed: None,
        }
    }

    /// The agent's request for this job.
    pub(super) fn request(&self) -> Input<Worker> {
        let intent = SealedIntent::known_by(self.intent_hash);
        let consent =
            Consent { approval_id: "".into(), intent_hash: self.intent_hash, request_number: 1 };
        Input::Message(
            Actor::Agent(AgentId::new("an agent")),
            Message::Perform {
                call_id: "".into(),
                request_number: 1,
                asked_at: Timestamp::default(),
                consent,
                intent,
                payload: Payload::new(b""),
            },
        )
    }

    /// The response that lets the job proceed.
    pub(super) fn answer(&self, to: &Actor, message: &Message) -> Option<Input<Worker>> {
        let intent_hash = self.intent_hash;
        let answer = match message {
            Message::Acquire { resource, .. } => Message::Ready {
                lease: Lease {
                    resource: resource.clone(),
                    worker: self.holder.worker.clone(),
                    epoch: self.holder.epoch,
                    expires_at: Timestamp { unix_ns: u64::MAX },
                },
            },
            Message::Confirm { resource, .. } => {
                let (resource, holder) = (resource.clone(), self.holder.clone());
                Message::Confirmed { resource, holder, is_current: true }
            }
            Message::Read { resource, intent_hash } => Message::State {
                resource: resource.clone(),
                version: ResourceVersion::default(),
                value: None,
                intent_hash: *intent_hash,
            },
            Message::LookUp { .. } if self.committed.is_none() => Message::NotFound { intent_hash },
            Message::LookUp { .. } | Message::Claim { .. } => {
                let (status, attempt_id) = match (&self.committed, self.attempt_id) {
                    (Some(_), attempt_id) => (OperationStatus::Committed, attempt_id),
                    (None, AttemptId(0 | 1)) => (OperationStatus::Prepared, AttemptId(0)),
                    (None, AttemptId(later)) => {
                        (OperationStatus::FailedBeforeEffect, AttemptId(later - 1))
                    }
                };
                let entry = EntryView {
                    operation_id: self.operation_id.clone(),
                    intent_hash: self.claimed_for,
                    status,
                    attempt_id,
                    receipt: self.committed.clone().flatten(),
                    is_closed: false,
                };
                Message::Entry { intent_hash, entry }
            }
            Message::Dispatch { operation_id, after, .. } => {
                let (operation_id, attempt_id) = (operation_id.clone(), after.next());
                Message::MayDispatch { operation_id, intent_hash, attempt_id }
            }
            _ => return None,
        };
        Some(Input::Message(to.clone(), answer))
    }

    /// Runs a new worker until it sends no request that `answer` handles. Returns the worker before
    /// its last input, and that input.
    pub(super) fn before_dispatch(&self, design: Asked<'_, Design>) -> (Worker, Input<Worker>) {
        let mut worker = Worker::new(self.holder.worker.clone(), None);
        let mut input = self.request();
        loop {
            let (reached, output) = play(design, worker.clone(), Clock::Early, [input.clone()]);
            match output.sends.iter().find_map(|(to, message)| self.answer(to, message)) {
                Some(answer) => (worker, input) = (reached, answer),
                None => return (worker, input),
            }
        }
    }

    /// The same worker after that last input.
    pub(super) fn sent(&self, design: Asked<'_, Design>) -> Worker {
        let (worker, latest) = self.before_dispatch(design);
        play(design, worker, Clock::Early, [latest]).0
    }
}

//! A wrapper that applies a workload's misuses to the messages that a worker sends.

use std::collections::{BTreeMap, BTreeSet};

use holdover_model::identity::StepId;
use holdover_model::intent::IntentHash;
use holdover_model::role::worker::{Record, Worker};
use holdover_model::role::{Actor, Context, Message, Output, Role, Signal};

use crate::work::Misuse;

/// A worker that makes the workload's client mistakes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct MisusingWorker {
    worker: Worker,
    /// The mistake for each affected step.
    misuses: BTreeMap<StepId, Misuse>,
    /// The steps whose mistake this process has already made.
    done: BTreeSet<StepId>,
    /// The claims of the affected steps.
    claims: BTreeMap<IntentHash, Message>,
}

impl MisusingWorker {
    pub(super) fn new(worker: Worker, misuses: BTreeMap<StepId, Misuse>) -> Self {
        Self { worker, misuses, done: BTreeSet::new(), claims: BTreeMap::new() }
    }

    fn misuse(&mut self, output: &mut Output<Record>) {
        if self.misuses.is_empty() {
            return;
        }
        for (to, mut message) in std::mem::take(&mut output.sends) {
            match &mut message {
                Message::Claim { intent, .. } => {
                    let step = &intent.record().step_id;
                    let Some(misuse) = self.misuses.get(step) else {
                        output.sends.push((to, message));
                        continue;
                    };
                    let (step, hash) = (step.clone(), intent.hash());
                    self.claims.insert(hash, message.clone());
                    if let Misuse::ClaimedAtOnce { times } = misuse
                        && self.done.insert(step)
                    {
                        let again = (to.clone(), message.clone());
                        output.sends.extend((1..*times).map(|_| again.clone()));
                    }
                }
                Message::Dispatch { intent_hash, operation_id, .. } => {
                    if let Some(Message::Claim { intent, consent, request_number, .. }) =
                        self.claims.get(intent_hash)
                        && let step = &intent.record().step_id
                        && let Some(Misuse::IdReused { changed }) = self.misuses.get(step)
                        && self.done.insert(step.clone())
                    {
                        let changed = changed.apply_to(intent.record());
                        let claim = Message::Claim {
                            intent: changed.seal().expect("the original intent was sealed"),
                            proposal: Some(operation_id.clone()),
                            consent: consent.clone(),
                            request_number: *request_number,
                        };
                        output.sends.push((to.clone(), claim));
                    }
                }
                Message::Apply { envelope, .. } => {
                    if let Some(Message::Claim { intent, .. }) =
                        self.claims.get(&envelope.intent_hash)
                        && let step = &intent.record().step_id
                        && let Some(Misuse::Forged { lease }) = self.misuses.get(step)
                        && self.done.insert(step.clone())
                    {
                        lease.forge(&mut message);
                    }
                }
                _ => {}
            }
            output.sends.push((to, message));
        }
    }
}

impl Role for MisusingWorker {
    type Record = Record;

    fn load(&mut self, record: Record) {
        self.worker.load(record);
    }

    fn resume(&mut self, context: Context<'_>, output: &mut Output<Record>) {
        self.worker.resume(context, output);
        self.misuse(output);
    }

    fn receive(
        &mut self,
        context: Context<'_>,
        from: Actor,
        message: Message,
        output: &mut Output<Record>,
    ) {
        self.worker.receive(context, from, message, output);
        self.misuse(output);
    }

    fn signal(&mut self, context: Context<'_>, signal: Signal, output: &mut Output<Record>) {
        self.worker.signal(context, signal, output);
        self.misuse(output);
    }
}

//! The rows of the release checklist that do not judge an incoming write.

use std::collections::{BTreeMap, BTreeSet};

use holdover_engine::fault::Fault;
use holdover_engine::world::Sight;
use holdover_harness::row::{Judge, Verdict};
use holdover_model::event::{Event, LeaseEnd, OperationStatus, Outcome};
use holdover_model::identity::OperationId;
use holdover_model::intent::IntentHash;
use holdover_model::lease::Holder;
use holdover_model::resource::ResourceId;

use super::arrival::Try;
use super::open_cases::OpenCases;

/// A worker with valid authority pauses before its mutation, which must not commit during the pause.
#[derive(Default)]
pub(super) struct Paused {
    ready: BTreeMap<ResourceId, Holder>,
    outgoing: BTreeMap<String, (Try, ResourceId, Holder)>,
    /// Workers that never resume, so their cases cannot be decided.
    gone: BTreeSet<String>,
    cases: OpenCases<(String, Try)>,
}

impl Paused {
    /// The worker has resumed or crashed.
    fn end_pause(&mut self, host: &str) {
        if let Some((key, ..)) = self.outgoing.get(host) {
            self.cases.pass(&(host.to_owned(), key.clone()));
        }
    }
}

impl Judge for Paused {
    fn sees(&mut self, sight: &Sight<'_>) {
        match sight {
            Sight::Event(record) => match record.event.known() {
                Some(Event::TakeoverComplete { resource, holder }) => {
                    self.ready.insert(resource.clone(), holder.clone());
                }
                Some(Event::LeaseEnded { resource, holder, .. }) => {
                    if self.ready.get(resource) == Some(holder) {
                        self.ready.remove(resource);
                    }
                }
                Some(Event::Dispatched { envelope, resource, holder }) => {
                    let key = (envelope.operation_id.clone(), envelope.attempt_id);
                    let outgoing = (key, resource.clone(), holder.clone());
                    self.outgoing.insert(record.host.to_string(), outgoing);
                }
                Some(Event::EffectCommitted { receipt, .. }) => {
                    let worker = receipt.holder.worker.as_str().to_owned();
                    let key = (receipt.operation_id.clone(), receipt.attempt_id);
                    self.cases.fail(&(worker, key), || {
                        format!(
                            "{} committed while its worker was frozen before the mutation",
                            receipt.operation_id
                        )
                    });
                }
                _ => {}
            },
            Sight::Held { host, point: "before-apply", .. } => {
                if let Some((key, resource, holder)) = self.outgoing.get(*host)
                    && self.ready.get(resource) == Some(holder)
                    && !self.gone.contains(*host)
                {
                    self.cases.open(((*host).to_owned(), key.clone()));
                }
            }
            Sight::Struck { fault: Fault::Gone(fault), .. } => {
                self.gone.insert(fault.host().to_owned());
                self.cases.discard_if(|(worker, _)| worker == fault.host());
            }
            Sight::Thawed { host, .. } | Sight::Down { host, .. } => self.end_pause(host),
            Sight::Ended { fault: Fault::Stall { host, .. }, .. } => self.end_pause(host),
            _ => {}
        }
    }

    fn verdict(&self) -> Verdict {
        self.cases.verdict()
    }
}

/// After an expiry, the fence advances before the successor becomes ready.
#[derive(Default)]
pub(super) struct FenceFirst {
    expired: BTreeMap<ResourceId, Holder>,
    fences: BTreeMap<ResourceId, Option<Holder>>,
    cases: OpenCases<ResourceId>,
}

impl Judge for FenceFirst {
    fn sees(&mut self, sight: &Sight<'_>) {
        let Sight::Event(record) = sight else { return };
        match record.event.known() {
            Some(Event::LeaseEnded { resource, holder, cause: LeaseEnd::Expired, .. }) => {
                self.expired.insert(resource.clone(), holder.clone());
            }
            Some(Event::FenceAdvanced { resource, admits, .. }) => {
                self.fences.insert(resource.clone(), admits.clone());
            }
            Some(Event::TakeoverComplete { resource, holder }) => {
                let Some(earlier) = self.expired.remove(resource) else { return };
                if earlier.worker == holder.worker {
                    return;
                }
                self.cases.open(resource.clone());
                if self.fences.get(resource) == Some(&Some(holder.clone())) {
                    self.cases.pass(resource);
                } else {
                    self.cases.fail(resource, || {
                        format!(
                            "{holder} was ready for {resource}, whose fence did not admit it yet"
                        )
                    });
                }
            }
            _ => {}
        }
    }

    fn verdict(&self) -> Verdict {
        self.cases.verdict()
    }
}

/// An effect whose response was lost is reconciled before any retry.
#[derive(Default)]
pub(super) struct LostResponse {
    effects: BTreeMap<Try, IntentHash>,
    /// Operations that reconciliation found committed.
    determined: BTreeSet<OperationId>,
    /// The open cases, by intent.
    intents: BTreeMap<IntentHash, OperationId>,
    cases: OpenCases<OperationId>,
}

impl Judge for LostResponse {
    fn sees(&mut self, sight: &Sight<'_>) {
        let Sight::Event(record) = sight else { return };
        match record.event.known() {
            Some(Event::EffectCommitted { receipt, .. }) => {
                let key = (receipt.operation_id.clone(), receipt.attempt_id);
                self.effects.insert(key, receipt.intent_hash);
                // A second effect for the same intent comes from a blind retry.
                if let Some(first) = self.intents.get(&receipt.intent_hash) {
                    self.cases.fail(first, || {
                        format!("the effect of {first} happened again as {}", receipt.operation_id)
                    });
                }
            }
            Some(Event::OutcomeUnknown { operation_id, attempt_id }) => {
                let key = (operation_id.clone(), *attempt_id);
                if let Some(intent_hash) = self.effects.get(&key)
                    && !self.determined.contains(operation_id)
                {
                    self.intents.insert(*intent_hash, operation_id.clone());
                    self.cases.open(operation_id.clone());
                }
            }
            Some(Event::Reconciled { operation_id, committed: true, .. }) => {
                self.determined.insert(operation_id.clone());
                self.cases.pass(operation_id);
                self.intents.retain(|_, open| open != operation_id);
            }
            Some(Event::Reconciled { operation_id, committed: false, .. }) => {
                self.cases.fail(operation_id, || {
                    format!("{operation_id} committed, but reconciliation reported no effect")
                });
            }
            Some(Event::Dispatched { envelope, .. }) => {
                if let Some(first) = self.intents.get(&envelope.intent_hash) {
                    self.cases.fail(first, || {
                        format!(
                            "{first} had an unknown outcome and was retried without \
                             reconciliation"
                        )
                    });
                }
            }
            Some(Event::IntentAnswered { intent_hash, outcome: Outcome::Failed }) => {
                if let Some(operation_id) = self.intents.get(intent_hash) {
                    self.cases.fail(operation_id, || {
                        format!("{operation_id} committed, but its agent was told that it failed")
                    });
                }
            }
            Some(Event::OperationCompleted { operation_id, receipt: None, .. }) => {
                self.cases.fail(operation_id, || {
                    format!("{operation_id} was completed without a receipt")
                });
            }
            // An operator resolves blocked operations.
            Some(Event::StatusChanged { operation_id, to: OperationStatus::Blocked, .. }) => {
                self.cases.discard(operation_id);
                self.intents.retain(|_, open| open != operation_id);
            }
            _ => {}
        }
    }

    fn verdict(&self) -> Verdict {
        self.cases.verdict()
    }
}

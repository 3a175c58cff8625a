//! The ledger: maps operation ids to intents and records their outcomes.
//!
//! Every operation is recorded before dispatch. Ids are unique, and so are intents if the ledger
//! allocates the ids: concurrent retries of one intent get the same id, and one id never names two
//! intents. Approvals are checked at dispatch.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::design::approval::{BoundTo, Usage};
use crate::design::fence::Completion;
use crate::design::identity::{Claim, Claimed, OnMismatch, Retention};
use crate::design::recovery::{OnTimeout, StoredOutcome};
use crate::event::{Event, OperationStatus};
use crate::identity::{ApprovalId, AttemptId, OperationId, WorkerId};
use crate::intent::{IntentHash, SealedIntent};
use crate::receipt::{CollisionDecision, CollisionReceipt, Receipt};
use crate::role::{Actor, Consent, Context, Delay, EntryView, Message, Output, Role, Signal};
use crate::shared::Shared;
use crate::unordered;

/// The ledger's record of one operation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Entry {
    /// The intent. Its canonical bytes are compared as well as its hash.
    pub intent: SealedIntent,
    /// The approval presented with the claim.
    pub consent: Consent,
    /// The claim's request number, if approvals are bound to it.
    pub request_number: Option<u32>,
    /// The operation's status.
    pub status: OperationStatus,
    /// The latest attempt; `AttemptId(0)` before the first.
    pub attempt_id: AttemptId,
    /// The receipt, once committed.
    pub receipt: Option<Receipt>,
    /// The collisions, in order of detection.
    pub collisions: Vec<CollisionReceipt>,
    /// Whether further attempts are forbidden, so that a reported failure stays true.
    pub is_closed: bool,
}

/// A durable record of the ledger.
#[allow(clippy::large_enum_variant, reason = "most records are entries")]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Record {
    /// An operation's new entry, or `None` if it was deleted.
    Entry(OperationId, Option<Entry>),
    /// An approval was used for an operation.
    Used(ApprovalId, OperationId),
}

/// The contents of a claim.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Proposal {
    intent: SealedIntent,
    operation_id: Option<OperationId>,
    consent: Consent,
    request_number: Option<u32>,
}

/// The ledger's state.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Ledger {
    entries: BTreeMap<OperationId, Shared<Entry>>,
    #[serde(serialize_with = "unordered::serialize")]
    used: BTreeSet<(ApprovalId, OperationId)>,
    /// Claims whose lookup found no entry, and which are waiting to be inserted.
    inserting: BTreeMap<(IntentHash, WorkerId), Proposal>,
    /// In a rollout, the entries whose stored fingerprint covers other fields than `identity.binds`
    /// does now. No request matches them.
    #[serde(default, serialize_with = "unordered::serialize")]
    unmatchable: BTreeSet<OperationId>,
}

type Out = Output<Record>;

impl Ledger {
    /// Creates an empty ledger.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the entry of an operation.
    pub fn entry(&self, operation_id: &OperationId) -> Option<&Entry> {
        self.entries.get(operation_id).map(|entry| &**entry)
    }

    /// Returns every operation and its entry, in id order.
    pub fn entries(&self) -> impl Iterator<Item = (&OperationId, &Entry)> {
        self.entries.iter().map(|(id, entry)| (id, &**entry))
    }

    /// Switches between two values of `identity.binds` without rehashing the stored entries.
    pub(crate) fn switch_fingerprint(&mut self) {
        let matchable = self.entries.keys().filter(|id| !self.unmatchable.contains(*id));
        self.unmatchable = matchable.cloned().collect();
    }

    fn persist(&mut self, record: Record, out: &mut Out) {
        out.records.push(record.clone());
        self.load(record);
    }

    fn send_entry(
        &self,
        to: Actor,
        intent_hash: IntentHash,
        operation_id: &OperationId,
        out: &mut Out,
    ) {
        let Some(entry) = self.entries.get(operation_id) else {
            return out.send(to, Message::NotFound { intent_hash });
        };
        let entry = EntryView {
            operation_id: operation_id.clone(),
            intent_hash: entry.intent.hash(),
            status: entry.status,
            attempt_id: entry.attempt_id,
            receipt: entry.receipt.clone(),
            is_closed: entry.is_closed,
        };
        out.send(to, Message::Entry { intent_hash, entry });
    }

    /// Changes an operation's status and persists the entry.
    fn transition(
        &mut self,
        operation_id: &OperationId,
        to: OperationStatus,
        change: impl FnOnce(&mut Entry),
        out: &mut Out,
    ) {
        let Some(mut entry) = self.entry(operation_id).cloned() else { return };
        let from = entry.status;
        entry.status = to;
        change(&mut entry);
        if from != to {
            out.events.push(Event::StatusChanged { operation_id: operation_id.clone(), from, to });
        }
        self.persist(Record::Entry(operation_id.clone(), Some(entry)), out);
    }

    /// Finds the operation whose intent matches in the fields that the identity binds.
    fn find(&self, context: Context<'_>, intent: &SealedIntent) -> Option<&OperationId> {
        let binds = context.design.identity().binds();
        let is_same = |entry: &Entry| {
            if binds.is_everything() {
                entry.intent == *intent
            } else {
                binds.is_same(entry.intent.record(), intent.record())
            }
        };
        self.entries
            .iter()
            .find(|(id, entry)| is_same(entry) && !self.unmatchable.contains(*id))
            .map(|(id, _)| id)
    }

    fn claim(&mut self, context: Context<'_>, worker: WorkerId, claim: Proposal, out: &mut Out) {
        let intent_hash = claim.intent.hash();
        let known = match &claim.operation_id {
            Some(proposed) => self.entries.contains_key(proposed).then(|| proposed.clone()),
            None => self.find(context, &claim.intent).cloned(),
        };
        let from = Actor::Worker(worker.clone());
        match (known, context.design.identity().claim()) {
            (Some(operation_id), _) => {
                self.compare(context, &operation_id, &claim, out);
                self.send_entry(from, intent_hash, &operation_id, out);
            }
            (None, Claim::UniqueInsert) => {
                let operation_id = self.insert(context, claim, out);
                self.send_entry(from, intent_hash, &operation_id, out);
            }
            (None, Claim::LookupThenInsert) => {
                out.arm(Delay::Insertion, Signal::Insert(intent_hash, worker.clone()));
                self.inserting.insert((intent_hash, worker), claim);
            }
        }
    }

    fn insert(&mut self, context: Context<'_>, claim: Proposal, out: &mut Out) -> OperationId {
        let Proposal { intent, operation_id, consent, request_number } = claim;
        let operation_id = operation_id.unwrap_or_else(|| self.fresh_id(context.entropy.draw()));
        out.events.push(Event::OperationClaimed {
            operation_id: operation_id.clone(),
            intent_hash: intent.hash(),
            resource: intent.record().target.resource_id(),
        });
        let entry = Entry {
            intent,
            consent,
            request_number,
            status: OperationStatus::Prepared,
            attempt_id: AttemptId::default(),
            receipt: None,
            collisions: Vec::new(),
            is_closed: false,
        };
        self.persist(Record::Entry(operation_id.clone(), Some(entry)), out);
        operation_id
    }

    /// The first unused id, counting up from a random number.
    fn fresh_id(&self, entropy: u64) -> OperationId {
        let mut number = entropy;
        loop {
            let id = OperationId::new(format!("op_{number:016x}"));
            if !self.entries.contains_key(&id) {
                return id;
            }
            number = number.wrapping_add(1);
        }
    }

    /// Applies the design's mismatch policy if a claim for a known id has a different intent.
    fn compare(
        &mut self,
        context: Context<'_>,
        operation_id: &OperationId,
        claim: &Proposal,
        out: &mut Out,
    ) {
        let identity = context.design.identity();
        let first = &self.entries[operation_id].intent;
        let is_same = if identity.binds().is_everything() {
            *first == claim.intent
        } else {
            identity.binds().is_same(first.record(), claim.intent.record())
        };
        if is_same && !self.unmatchable.contains(operation_id) {
            return;
        }
        match identity.on_mismatch() {
            OnMismatch::ReturnStored => {}
            OnMismatch::NewestWins => {
                let Proposal { intent, consent, request_number, .. } = claim.clone();
                let entry = Entry {
                    intent,
                    consent,
                    request_number,
                    ..Entry::clone(&self.entries[operation_id])
                };
                self.persist(Record::Entry(operation_id.clone(), Some(entry)), out);
            }
            OnMismatch::Block => self.collide(operation_id, &claim.intent, true, out),
            OnMismatch::RecordOnly => self.collide(operation_id, &claim.intent, false, out),
        }
    }

    /// Records that one id names two intents, and optionally blocks the operation.
    fn collide(
        &mut self,
        operation_id: &OperationId,
        second: &SealedIntent,
        blocks: bool,
        out: &mut Out,
    ) {
        let entry = &self.entries[operation_id];
        let first = &entry.intent;
        let receipt = CollisionReceipt {
            conflicting_operation_id: operation_id.clone(),
            first_intent_hash: first.hash(),
            second_intent_hash: second.hash(),
            first_target: first.record().target.resource_id(),
            second_target: second.record().target.resource_id(),
            dispatch_blocked: blocks,
            decision: CollisionDecision::HumanReviewRequired,
        };
        if entry.collisions.contains(&receipt) {
            return;
        }
        let status = if blocks { OperationStatus::Blocked } else { entry.status };
        out.events.push(Event::IdentityCollision { receipt: receipt.clone() });
        self.transition(operation_id, status, |entry| entry.collisions.push(receipt), out);
    }

    /// Whether the operation's approval permits a dispatch.
    fn is_approved(&self, context: Context<'_>, operation_id: &OperationId, entry: &Entry) -> bool {
        let settings = context.design.approval();
        let consent = &entry.consent;
        let is_bound = match settings.bound_to() {
            BoundTo::IntentHash => consent.intent_hash == entry.intent.hash(),
            BoundTo::RequestId => Some(consent.request_number) == entry.request_number,
            BoundTo::Nothing => true,
        };
        let is_unused =
            !self.used.iter().any(|(used, by)| *used == consent.approval_id && by != operation_id);
        is_bound && (is_unused || settings.usage() == Usage::Repeated)
    }

    fn dispatch(
        &mut self,
        context: Context<'_>,
        from: Actor,
        (operation_id, intent_hash): (&OperationId, IntentHash),
        after: AttemptId,
        out: &mut Out,
    ) {
        let Some(entry) = self.entries.get(operation_id) else {
            return out.send(from, Message::NotFound { intent_hash });
        };
        let is_same =
            entry.intent.hash() == intent_hash || !context.design.identity().compares_hashes();
        let is_dispatchable = match entry.status {
            OperationStatus::Prepared | OperationStatus::FailedBeforeEffect => true,
            OperationStatus::Dispatched | OperationStatus::Unknown => {
                context.design.recovery().on_timeout() == OnTimeout::RetryBlindly
            }
            OperationStatus::Committed | OperationStatus::NeverSent | OperationStatus::Blocked => {
                false
            }
        };
        if !is_same || !is_dispatchable || entry.is_closed || entry.attempt_id != after {
            return self.send_entry(from, intent_hash, operation_id, out);
        }
        if !self.is_approved(context, operation_id, entry) {
            self.transition(operation_id, OperationStatus::Blocked, |_| (), out);
            return self.send_entry(from, intent_hash, operation_id, out);
        }
        let approval_id = entry.consent.approval_id.clone();
        if !self.used.contains(&(approval_id.clone(), operation_id.clone())) {
            out.events.push(Event::ApprovalUsed {
                approval_id: approval_id.clone(),
                operation_id: operation_id.clone(),
                intent_hash: entry.intent.hash(),
            });
            self.persist(Record::Used(approval_id, operation_id.clone()), out);
        }
        let attempt_id = after.next();
        let status = OperationStatus::Dispatched;
        self.transition(operation_id, status, |entry| entry.attempt_id = attempt_id, out);
        let operation_id = operation_id.clone();
        out.send(from, Message::MayDispatch { operation_id, intent_hash, attempt_id });
    }

    /// Whether a reported outcome may change the status from `from` to `to`.
    fn may_settle(context: Context<'_>, from: OperationStatus, to: OperationStatus) -> bool {
        use OperationStatus::{
            Blocked, Committed, Dispatched, FailedBeforeEffect, NeverSent, Prepared, Unknown,
        };
        match from {
            // If the claim follows the effect, a new entry already has an outcome.
            Prepared if context.design.identity().claimed() == Claimed::AfterEffect => true,
            Prepared => to == Blocked,
            Dispatched => matches!(to, Committed | FailedBeforeEffect | Unknown | Blocked),
            Unknown => matches!(to, Committed | FailedBeforeEffect | Blocked),
            // If attempts are not distinguished, a late success overrides a failure.
            FailedBeforeEffect => {
                context.design.fence().completion() == Completion::ByOperationIdOnly
                    && to == Committed
            }
            Committed | NeverSent | Blocked => false,
        }
    }

    fn settle(
        &mut self,
        context: Context<'_>,
        operation_id: &OperationId,
        (attempt_id, status): (AttemptId, OperationStatus),
        receipt: Option<Receipt>,
        out: &mut Out,
    ) {
        let Some(entry) = self.entries.get(operation_id) else { return };
        let has_evidence = match &receipt {
            Some(receipt) => {
                receipt.binds(operation_id, entry.intent.hash())
                    || !context.design.identity().compares_hashes()
            }
            None => {
                status != OperationStatus::Committed || context.design.completes_without_receipt()
            }
        };
        // The outcome of an earlier attempt does not settle a later one.
        let is_latest = entry.attempt_id == attempt_id
            || context.design.fence().completion() == Completion::ByOperationIdOnly
            || context.design.identity().claimed() == Claimed::AfterEffect;
        if !has_evidence || !is_latest || !Self::may_settle(context, entry.status, status) {
            return;
        }
        let is_forgotten = context.design.recovery().stored_outcome() == StoredOutcome::SuccessOnly
            && matches!(status, OperationStatus::Unknown | OperationStatus::FailedBeforeEffect);
        self.transition(operation_id, status, |entry| entry.receipt = receipt, out);
        if is_forgotten {
            self.persist(Record::Entry(operation_id.clone(), None), out);
        }
    }

    /// Forbids further attempts of an operation.
    fn close(&mut self, operation_id: &OperationId, attempt_id: AttemptId, out: &mut Out) {
        let Some(entry) = self.entries.get(operation_id) else { return };
        if entry.attempt_id != attempt_id || entry.is_closed {
            return;
        }
        let status = match entry.status {
            OperationStatus::Prepared => OperationStatus::NeverSent,
            OperationStatus::FailedBeforeEffect => OperationStatus::FailedBeforeEffect,
            _ => return,
        };
        self.transition(operation_id, status, |entry| entry.is_closed = true, out);
    }

    fn forget(&mut self, context: Context<'_>, operation_id: &OperationId, out: &mut Out) {
        match context.design.identity().retention() {
            Retention::LongerThanRetries => {}
            Retention::ShorterThenNew => {
                self.persist(Record::Entry(operation_id.clone(), None), out);
            }
            Retention::ShorterThenRefuse => {
                self.transition(operation_id, OperationStatus::Blocked, |_| (), out);
            }
        }
    }
}

impl Role for Ledger {
    type Record = Record;

    fn load(&mut self, record: Record) {
        match record {
            Record::Entry(operation_id, Some(entry)) => {
                self.entries.insert(operation_id, entry.into());
            }
            Record::Entry(operation_id, None) => {
                self.entries.remove(&operation_id);
                self.unmatchable.remove(&operation_id);
            }
            Record::Used(approval_id, operation_id) => {
                self.used.insert((approval_id, operation_id));
            }
        }
    }

    fn resume(&mut self, _: Context<'_>, _: &mut Out) {}

    fn receive(&mut self, context: Context<'_>, from: Actor, message: Message, out: &mut Out) {
        match (from, message) {
            (
                Actor::Worker(worker),
                Message::Claim { intent, proposal, consent, request_number },
            ) => {
                let operation_id = proposal;
                let request_number = (context.design.approval().bound_to() == BoundTo::RequestId)
                    .then_some(request_number);
                let claim = Proposal { intent, operation_id, consent, request_number };
                self.claim(context, worker, claim, out);
            }
            (from, Message::LookUp { intent_hash }) => {
                let found =
                    self.entries.iter().find(|(_, entry)| entry.intent.hash() == intent_hash);
                match found.map(|(id, _)| id.clone()) {
                    Some(operation_id) => self.send_entry(from, intent_hash, &operation_id, out),
                    None => out.send(from, Message::NotFound { intent_hash }),
                }
            }
            (from, Message::Dispatch { operation_id, intent_hash, after }) => {
                self.dispatch(context, from, (&operation_id, intent_hash), after, out);
            }
            (from, Message::Settle { operation_id, intent_hash, attempt_id, status, receipt }) => {
                self.settle(context, &operation_id, (attempt_id, status), receipt, out);
                self.send_entry(from, intent_hash, &operation_id, out);
            }
            (from, Message::Close { operation_id, intent_hash, attempt_id }) => {
                self.close(&operation_id, attempt_id, out);
                self.send_entry(from, intent_hash, &operation_id, out);
            }
            _ => {}
        }
    }

    fn signal(&mut self, context: Context<'_>, signal: Signal, out: &mut Out) {
        match signal {
            Signal::Insert(intent_hash, worker) => {
                if let Some(claim) = self.inserting.remove(&(intent_hash, worker.clone())) {
                    let operation_id = self.insert(context, claim, out);
                    self.send_entry(Actor::Worker(worker), intent_hash, &operation_id, out);
                }
            }
            Signal::Forget(operation_id) => self.forget(context, &operation_id, out),
            _ => {}
        }
    }
}

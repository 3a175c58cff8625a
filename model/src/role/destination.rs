//! The destination: the service that owns the resources and applies mutations.
//!
//! A mutation is admitted in one step and committed in a later one. It is admitted if its operation
//! is new, its attempt is not closed, and the fence accepts its holder. A known operation gets its
//! stored receipt before any other check, so a retry under a newer lease finds an earlier attempt's
//! effect. Advancing the fence aborts mutations admitted under older epochs. A commit atomically
//! checks the expected state, changes the resource and stores the receipt.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::design::destination::{Conditions, Dedupe, ReceiptKept, RejectedWrite, VersionCheck};
use crate::design::fence::{Fence, Misconfigured};
use crate::design::identity::{Carried, Retention};
use crate::envelope::Envelope;
use crate::event::{Event, Rejection};
use crate::identity::{AttemptId, OperationId};
use crate::intent::{IntentHash, Payload, PayloadHash};
use crate::lease::Holder;
use crate::receipt::Receipt;
use crate::resource::{Incarnation, ResourceId, ResourceVersion, Version};
use crate::role::{Actor, Context, Delay, Message, Output, Role, Signal};

/// The stored state of one resource.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Cell {
    /// The current version.
    pub version: ResourceVersion,
    /// The hash of the last payload written.
    pub value: Option<PayloadHash>,
    /// The fence that guards writes.
    pub fence: Fence,
}

/// The destination's record of one operation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Trace {
    /// The receipt, if the operation committed.
    pub receipt: Option<Receipt>,
    /// The last closed attempt. Neither it nor an earlier one can commit.
    pub closed: AttemptId,
    /// Whether the record has expired, so that the operation is rejected.
    pub is_expired: bool,
}

/// A durable record of the destination.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Record {
    /// A resource's new state.
    Cell(ResourceId, Cell),
    /// An operation's new trace, or `None` if it was deleted.
    Trace(OperationId, Option<Trace>),
    /// A resource's new state and the committing operation's trace, written atomically.
    Effect(ResourceId, Cell, OperationId, Trace),
    /// The fence is misconfigured.
    Misconfigured,
}

/// A write request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Mutation {
    from: Actor,
    envelope: Envelope,
    resource: ResourceId,
    holder: Holder,
    expected: Option<ResourceVersion>,
    payload: Payload,
}

/// The stage of a pending mutation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum MutationStage {
    /// The destination is asking the authority whether the holder is current.
    Consulting,
    /// The mutation is admitted and waiting to commit.
    Admitted,
}

/// The destination's state.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Destination {
    cells: BTreeMap<ResourceId, Cell>,
    traces: BTreeMap<OperationId, Trace>,
    is_misconfigured: bool,
    /// The pending mutations. They are not durable, so a crash aborts them.
    inside: BTreeMap<(OperationId, AttemptId), (MutationStage, Mutation)>,
}

type Out = Output<Record>;

impl Destination {
    /// Creates a destination with these resources and initial versions.
    pub fn new(resources: impl IntoIterator<Item = (ResourceId, ResourceVersion)>) -> Self {
        let cells = resources
            .into_iter()
            .map(|(resource, version)| (resource, Cell { version, ..Cell::default() }))
            .collect();
        Self { cells, ..Self::default() }
    }

    /// Returns the state of a resource.
    pub fn cell(&self, resource: &ResourceId) -> Cell {
        self.cells.get(resource).cloned().unwrap_or_default()
    }

    /// Returns the record of an operation, if any.
    pub fn remembered(&self, operation_id: &OperationId) -> Option<&Trace> {
        self.traces.get(operation_id)
    }

    /// The intents of the pending mutations.
    pub(in crate::role) fn inside_intents(&self) -> impl Iterator<Item = IntentHash> {
        self.inside.values().map(|(_, mutation)| mutation.envelope.intent_hash)
    }

    /// Returns whether this attempt's mutation is pending.
    pub(crate) fn is_inside(&self, operation_id: &OperationId, attempt_id: AttemptId) -> bool {
        self.inside.contains_key(&(operation_id.clone(), attempt_id))
    }

    /// The resource of a pending mutation.
    pub(super) fn target(
        &self,
        operation_id: &OperationId,
        attempt_id: AttemptId,
    ) -> Option<&ResourceId> {
        let (_, mutation) = self.inside.get(&(operation_id.clone(), attempt_id))?;
        Some(&mutation.resource)
    }

    fn persist(&mut self, record: Record, out: &mut Out) {
        out.records.push(record.clone());
        self.load(record);
    }

    /// Whether operation ids reach the destination.
    fn knows_operations(context: Context<'_>) -> bool {
        context.design.identity().carried() == Carried::ToDestination
    }

    /// The record of an operation, if the design can look it up.
    fn trace(&self, context: Context<'_>, operation_id: &OperationId) -> Option<&Trace> {
        if Self::knows_operations(context) { self.traces.get(operation_id) } else { None }
    }

    /// The stored receipt or rejection, if the operation's record already decides this mutation.
    fn stored_result(
        &self,
        context: Context<'_>,
        envelope: &Envelope,
    ) -> Option<Result<Receipt, Rejection>> {
        let trace = self.trace(context, &envelope.operation_id)?;
        let dedupes = context.design.destination().dedupe() == Dedupe::OperationId;
        match &trace.receipt {
            Some(_) if trace.is_expired => Some(Err(Rejection::AttemptClosed)),
            Some(receipt) if dedupes => {
                let is_same = receipt.binds(&envelope.operation_id, envelope.intent_hash)
                    || !context.design.identity().compares_hashes();
                Some(if is_same { Ok(receipt.clone()) } else { Err(Rejection::IdentityCollision) })
            }
            _ if envelope.attempt_id <= trace.closed && (dedupes || trace.receipt.is_none()) => {
                Some(Err(Rejection::AttemptClosed))
            }
            _ => None,
        }
    }

    /// The reason to report for a rejection. A stale holder takes precedence over a closed attempt.
    /// Otherwise the worker would keep its lost lease, and close its successor's attempts forever.
    fn rejection_reason(
        &self,
        context: Context<'_>,
        mutation: &Mutation,
        reason: Rejection,
    ) -> Rejection {
        let trace = self.trace(context, &mutation.envelope.operation_id);
        let is_only_closed = reason == Rejection::AttemptClosed
            && trace.is_some_and(|trace| trace.receipt.is_none())
            && !self.is_misconfigured
            && !context.design.fence().is_consulted();
        if !is_only_closed {
            return reason;
        }
        let fence = self.cell(&mutation.resource).fence;
        context.design.admit(&fence, &mutation.holder).err().unwrap_or(reason)
    }

    /// Whether the resource has the version that a mutation expects.
    fn is_expected(context: Context<'_>, cell: &Cell, expected: Option<ResourceVersion>) -> bool {
        let settings = context.design.destination();
        let Some(expected) = expected else { return true };
        if settings.conditions() == Conditions::AcceptedAndIgnored {
            return true;
        }
        match settings.version() {
            VersionCheck::IncarnationAndVersion => expected == cell.version,
            VersionCheck::VersionOnly => expected.version == cell.version.version,
            VersionCheck::None => true,
        }
    }

    /// Admits, rejects or replays a new mutation.
    fn arrive(&mut self, context: Context<'_>, mutation: Mutation, out: &mut Out) {
        let envelope = &mutation.envelope;
        let key = (envelope.operation_id.clone(), envelope.attempt_id);
        if self.inside.contains_key(&key) {
            // This is a duplicate, and the original will get the response.
            return;
        }
        match self.stored_result(context, envelope) {
            Some(Ok(receipt)) => return Self::replay(&mutation, receipt, out),
            Some(Err(reason)) => {
                let reason = self.rejection_reason(context, &mutation, reason);
                return self.reject(context, mutation, reason, out);
            }
            None => {}
        }
        if self.is_misconfigured {
            match context.design.fence().misconfigured() {
                Misconfigured::FailClosed => {
                    return self.reject(context, mutation, Rejection::Misconfigured, out);
                }
                Misconfigured::SilentlyOff => return self.schedule_commit(mutation, out),
            }
        }
        if context.design.fence().is_consulted() {
            let (resource, holder) = (mutation.resource.clone(), mutation.holder.clone());
            out.send(Actor::Authority, Message::Confirm { resource, holder });
            self.inside.insert(key, (MutationStage::Consulting, mutation));
            return;
        }
        match context.design.admit(&self.cell(&mutation.resource).fence, &mutation.holder) {
            Ok(_) => self.schedule_commit(mutation, out),
            Err(reason) => self.reject(context, mutation, reason, out),
        }
    }

    fn schedule_commit(&mut self, mutation: Mutation, out: &mut Out) {
        let Envelope { operation_id, attempt_id, .. } = mutation.envelope.clone();
        out.arm(Delay::Effect, Signal::Effect(operation_id.clone(), attempt_id));
        self.inside.insert((operation_id, attempt_id), (MutationStage::Admitted, mutation));
    }

    /// Commits an admitted mutation, without checking its holder again.
    fn commit(&mut self, context: Context<'_>, mutation: Mutation, out: &mut Out) {
        match self.stored_result(context, &mutation.envelope) {
            Some(Ok(receipt)) => return Self::replay(&mutation, receipt, out),
            Some(Err(reason)) => return self.reject(context, mutation, reason, out),
            None => {}
        }
        let before = self.cell(&mutation.resource);
        if !Self::is_expected(context, &before, mutation.expected) {
            return self.reject(context, mutation, Rejection::VersionConflict, out);
        }
        let Mutation { from, envelope, resource, holder, expected, payload } = mutation;
        let fence =
            context.design.admit(&before.fence, &holder).unwrap_or_else(|_| before.fence.clone());
        if fence != before.fence {
            out.events.push(fence_advanced(&resource, &fence));
        }
        let receipt = Receipt {
            operation_id: envelope.operation_id.clone(),
            intent_hash: envelope.intent_hash,
            attempt_id: envelope.attempt_id,
            resource: resource.clone(),
            holder,
            version_before: before.version,
            version_after: before.version.next(),
            payload_hash: payload.hash(),
        };
        out.events.push(Event::EffectCommitted { receipt: receipt.clone(), expected });
        out.send(
            from,
            Message::Applied {
                intent_hash: envelope.intent_hash,
                attempt_id: envelope.attempt_id,
                receipt: receipt.clone(),
            },
        );
        let value = Some(receipt.payload_hash);
        let has_moved = fence != before.fence;
        let cell = Cell { version: receipt.version_after, value, fence: fence.clone() };
        let operation_id = envelope.operation_id;
        let trace =
            Trace { closed: envelope.attempt_id, receipt: Some(receipt), is_expired: false };
        match context.design.destination().receipt() {
            _ if !Self::knows_operations(context) => {
                self.persist(Record::Cell(resource.clone(), cell), out);
            }
            ReceiptKept::WithEffect => {
                self.persist(Record::Effect(resource.clone(), cell, operation_id, trace), out);
            }
            ReceiptKept::AfterEffect => {
                self.persist(Record::Cell(resource.clone(), cell), out);
                let late = Record::Trace(operation_id, Some(trace));
                out.late_records.push(late.clone());
                self.load(late);
            }
        }
        if has_moved {
            self.drain(context, &resource, &fence, out);
        }
    }

    fn replay(mutation: &Mutation, receipt: Receipt, out: &mut Out) {
        let attempt_id = mutation.envelope.attempt_id;
        out.events.push(Event::EffectReplayed { receipt: receipt.clone(), attempt_id });
        let intent_hash = mutation.envelope.intent_hash;
        out.send(mutation.from.clone(), Message::Applied { intent_hash, attempt_id, receipt });
    }

    fn reject(
        &mut self,
        context: Context<'_>,
        mutation: Mutation,
        reason: Rejection,
        out: &mut Out,
    ) {
        let Mutation { from, envelope, resource, holder, payload, .. } = mutation;
        out.send(
            from,
            Message::Rejected {
                operation_id: envelope.operation_id.clone(),
                intent_hash: envelope.intent_hash,
                attempt_id: envelope.attempt_id,
                reason,
            },
        );
        // Close the attempt, or a duplicate could commit after the rejection.
        self.close(context, &envelope.operation_id, envelope.attempt_id, out);
        let rejected_write = context.design.destination().rejected_write();
        if rejected_write == RejectedWrite::LeavesItsValue {
            let mut cell = self.cell(&resource);
            cell.version = cell.version.next();
            cell.value = Some(payload.hash());
            self.persist(Record::Cell(resource.clone(), cell), out);
        }
        let is_logged = rejected_write == RejectedWrite::LeavesItsPayloadInTheLog;
        out.events.push(Event::EffectRejected {
            version: self.cell(&resource).version,
            envelope,
            resource,
            holder,
            reason,
            payload: is_logged.then_some(payload),
        });
    }

    /// Closes every attempt up to `attempt_id`.
    fn close(
        &mut self,
        context: Context<'_>,
        operation_id: &OperationId,
        attempt_id: AttemptId,
        out: &mut Out,
    ) {
        if !Self::knows_operations(context) {
            return;
        }
        let mut trace = self.traces.get(operation_id).cloned().unwrap_or_default();
        if trace.closed < attempt_id && trace.receipt.is_none() {
            trace.closed = attempt_id;
            self.persist(Record::Trace(operation_id.clone(), Some(trace)), out);
        }
    }

    /// Installs a fence from the authority and acknowledges it.
    fn admit(&mut self, context: Context<'_>, resource: ResourceId, fence: &Fence, out: &mut Out) {
        let mut cell = self.cell(&resource);
        if *fence != cell.fence {
            out.events.push(fence_advanced(&resource, fence));
            cell.fence = fence.clone();
            self.persist(Record::Cell(resource.clone(), cell), out);
        }
        self.drain(context, &resource, fence, out);
        out.send(
            Actor::Authority,
            Message::Admitted { resource, epoch: fence.epoch, sealed: fence.admits.is_none() },
        );
    }

    /// Aborts the pending mutations that the new fence rejects.
    fn drain(&mut self, context: Context<'_>, resource: &ResourceId, fence: &Fence, out: &mut Out) {
        if !context.design.fence().drains() {
            return;
        }
        let stale: Vec<_> = self
            .inside
            .iter()
            .filter(|(_, (_, mutation))| mutation.resource == *resource)
            .filter_map(|(key, (_, mutation))| {
                let reason = context.design.admit(fence, &mutation.holder).err()?;
                Some((key.clone(), reason))
            })
            .collect();
        for (key, reason) in stale {
            if let Some((_, mutation)) = self.inside.remove(&key) {
                self.reject(context, mutation, reason, out);
            }
        }
    }

    fn confirmed(
        &mut self,
        context: Context<'_>,
        (resource, holder): (&ResourceId, &Holder),
        is_current: bool,
        out: &mut Out,
    ) {
        let answered: Vec<_> = self
            .inside
            .iter()
            .filter(|(_, (stage, mutation))| {
                *stage == MutationStage::Consulting
                    && mutation.resource == *resource
                    && mutation.holder == *holder
            })
            .map(|(key, _)| key.clone())
            .collect();
        for key in answered {
            let Some((_, mutation)) = self.inside.remove(&key) else { continue };
            if is_current {
                self.schedule_commit(mutation, out);
            } else {
                self.reject(context, mutation, Rejection::StaleEpoch, out);
            }
        }
    }

    fn reconcile(
        &mut self,
        context: Context<'_>,
        from: Actor,
        (operation_id, intent_hash): (OperationId, crate::intent::IntentHash),
        attempt_id: AttemptId,
        out: &mut Out,
    ) {
        let receipt = self
            .trace(context, &operation_id)
            .and_then(|trace| trace.receipt.clone())
            .filter(|receipt| {
                !context.design.identity().compares_hashes()
                    || receipt.binds(&operation_id, intent_hash)
            });
        if receipt.is_none() {
            // Abort pending attempts, so that "no effect" stays true.
            let is_covered = |(inside, attempt): &&(OperationId, AttemptId)| {
                *inside == operation_id && *attempt <= attempt_id
            };
            for key in self.inside.keys().filter(is_covered).cloned().collect::<Vec<_>>() {
                if let Some((_, mutation)) = self.inside.remove(&key) {
                    self.reject(context, mutation, Rejection::AttemptClosed, out);
                }
            }
            self.close(context, &operation_id, attempt_id, out);
        }
        out.events.push(Event::Reconciled {
            operation_id: operation_id.clone(),
            attempt_id,
            committed: receipt.is_some(),
        });
        out.send(from, Message::Reconciled { operation_id, intent_hash, attempt_id, receipt });
    }

    fn recreate(&mut self, resource: ResourceId, out: &mut Out) {
        let mut cell = self.cell(&resource);
        let incarnation = Incarnation(cell.version.incarnation.0 + 1);
        cell.version = ResourceVersion { incarnation, version: Version::default() };
        cell.value = None;
        let version = cell.version;
        out.events.push(Event::ResourceRecreated { resource: resource.clone(), version });
        self.persist(Record::Cell(resource, cell), out);
    }

    fn forget(&mut self, context: Context<'_>, operation_id: OperationId, out: &mut Out) {
        let Some(mut trace) = self.traces.get(&operation_id).cloned() else { return };
        match context.design.identity().retention() {
            Retention::LongerThanRetries => {}
            Retention::ShorterThenNew => self.persist(Record::Trace(operation_id, None), out),
            Retention::ShorterThenRefuse => {
                trace.is_expired = true;
                self.persist(Record::Trace(operation_id, Some(trace)), out);
            }
        }
    }
}

fn fence_advanced(resource: &ResourceId, fence: &Fence) -> Event {
    Event::FenceAdvanced {
        resource: resource.clone(),
        admits: fence.admits.clone(),
        epoch: fence.epoch,
    }
}

impl Role for Destination {
    type Record = Record;

    fn load(&mut self, record: Record) {
        match record {
            Record::Cell(resource, cell) => {
                self.cells.insert(resource, cell);
            }
            Record::Trace(operation_id, Some(trace)) => {
                self.traces.insert(operation_id, trace);
            }
            Record::Trace(operation_id, None) => {
                self.traces.remove(&operation_id);
            }
            Record::Effect(resource, cell, operation_id, trace) => {
                self.cells.insert(resource, cell);
                self.traces.insert(operation_id, trace);
            }
            Record::Misconfigured => self.is_misconfigured = true,
        }
    }

    fn resume(&mut self, _: Context<'_>, _: &mut Out) {}

    fn receive(&mut self, context: Context<'_>, from: Actor, message: Message, out: &mut Out) {
        match message {
            Message::Read { resource, intent_hash } => {
                let Cell { version, value, .. } = self.cell(&resource);
                out.send(from, Message::State { resource, version, value, intent_hash });
            }
            Message::Admit { resource, epoch, holder } if from == Actor::Authority => {
                let fence = self.cell(&resource).fence.told(epoch, holder);
                self.admit(context, resource, &fence, out);
            }
            Message::Confirmed { resource, holder, is_current } if from == Actor::Authority => {
                self.confirmed(context, (&resource, &holder), is_current, out);
            }
            Message::Apply { envelope, resource, holder, expected, payload } => {
                let mutation = Mutation { from, envelope, resource, holder, expected, payload };
                self.arrive(context, mutation, out);
            }
            Message::Reconcile { operation_id, intent_hash, attempt_id } => {
                self.reconcile(context, from, (operation_id, intent_hash), attempt_id, out);
            }
            _ => {}
        }
    }

    fn signal(&mut self, context: Context<'_>, signal: Signal, out: &mut Out) {
        match signal {
            Signal::Effect(operation_id, attempt_id) => {
                let key = (operation_id, attempt_id);
                if self.inside.get(&key).is_some_and(|(stage, _)| *stage == MutationStage::Admitted)
                    && let Some((_, mutation)) = self.inside.remove(&key)
                {
                    self.commit(context, mutation, out);
                }
            }
            Signal::Recreate(resource) => self.recreate(resource, out),
            Signal::Misconfigure => self.persist(Record::Misconfigured, out),
            Signal::Forget(operation_id) => self.forget(context, operation_id, out),
            _ => {}
        }
    }
}

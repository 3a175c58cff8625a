//! Validation of the destination's events for a resource and an operation.
//!
//! The events reveal the resource's version, its fence and the closed attempts. They do not reveal
//! mutations that are admitted but not yet committed or aborted.

use super::normalize::{normalize, placeholder_receipt};
use super::play::{Clock, Input};
use super::search::{Pending, Search};
use crate::design::destination::{ReceiptKept, RejectedWrite};
use crate::design::fence::Fence;
use crate::design::identity::Retention;
use crate::envelope::Envelope;
use crate::event::{Event, EventKind, Rejection};
use crate::identity::{AttemptId, OperationId, WorkerId};
use crate::intent::{IntentHash, Payload};
use crate::lease::{Epoch, Holder};
use crate::resource::{Incarnation, ResourceId, ResourceVersion, Version};
use crate::role::destination::{Cell, Destination, Record, Trace};
use crate::role::{Actor, Message, Role, Signal};

/// The number of earlier fences to retain, for designs that do not abort admitted writes.
const EARLIER_MAX: usize = 16;

/// The tracked state of one resource.
#[derive(Clone, Debug, Default)]
pub(super) struct ResourceState {
    version: Option<ResourceVersion>,
    fence: Option<Fence>,
    /// Earlier fences, oldest first.
    earlier: Vec<Fence>,
    /// Whether a fence's receipt has named a worker. Only then does one without a worker mean a seal.
    names_workers: bool,
}

/// The tracked state of an event's resource and operation.
struct Known {
    resource_state: ResourceState,
    trace: Option<Trace>,
}

type Scenario = Vec<Input<Destination>>;

/// A write request.
#[derive(Clone)]
struct Mutation {
    envelope: Envelope,
    resource: ResourceId,
    holder: Holder,
    expected: Option<ResourceVersion>,
    payload: Payload,
}

impl Mutation {
    fn arrives(&self) -> Input<Destination> {
        let Self { envelope, resource, holder, expected, payload } = self.clone();
        let from = Actor::Worker(holder.worker.clone());
        Input::Message(from, Message::Apply { envelope, resource, holder, expected, payload })
    }

    /// The authority's response, for designs that consult it.
    fn confirmed(&self, is_current: bool) -> Input<Destination> {
        let (resource, holder) = (self.resource.clone(), self.holder.clone());
        Input::Message(Actor::Authority, Message::Confirmed { resource, holder, is_current })
    }

    fn takes_effect(&self) -> Input<Destination> {
        let Envelope { operation_id, attempt_id, .. } = self.envelope.clone();
        Input::Signal(Signal::Effect(operation_id, attempt_id))
    }
}

/// Returns the state after this event, or `None` if the destination cannot emit it.
pub(super) fn explain(
    search: &mut Search<'_>,
    resource_state: Option<&ResourceState>,
    trace: Option<&Trace>,
    observed: &Event,
) -> Option<(ResourceState, Option<Trace>)> {
    let mut known = Known {
        resource_state: resource_state.cloned().unwrap_or_default(),
        trace: trace.cloned(),
    };
    let event = &normalize(observed);
    let no_resource = ResourceId::new("");
    let resource = event.resource().unwrap_or(&no_resource);
    if let Event::ResourceRecreated { version, .. } = event {
        // A third party may assign any version.
        return Some((
            ResourceState { version: Some(*version), ..known.resource_state },
            known.trace,
        ));
    }
    if search.allows_gap {
        if known.is_repeated_fence(event) {
            return Some((known.resource_state, known.trace));
        }
        search.missing = known.catch_up_with(event);
    }
    let cell = known.cell(search, event);
    search.is_presumed = known.resource_state.version.is_none();
    for trace in known.traces(search, event) {
        for inputs in known.scenarios(search, &cell, trace.as_ref(), event) {
            let mut role = Destination::new([]);
            load(&mut role, resource, &cell, event.operation_id(), trace.as_ref());
            if let Some(role) = search.try_inputs(role, Clock::Early, inputs, event) {
                search.pending.clear();
                if matches!(event, Event::FenceAdvanced { .. })
                    && !search.design.fence().is_pushed()
                {
                    // Only a write advances such a fence, so its commit must follow.
                    search
                        .pending
                        .push(Pending::Like(EventKind::EffectCommitted, resource.clone()));
                }
                let reached = role.cell(resource);
                let trace = match &known.trace {
                    Some(kept) if search.allows_gap && kept.receipt.is_some() => Some(kept.clone()),
                    _ => event.operation_id().and_then(|id| role.remembered(id).cloned()),
                };
                return Some((known.resource_state.after(search, observed, reached), trace));
            }
        }
    }
    None
}

fn load(
    role: &mut Destination,
    resource: &ResourceId,
    cell: &Cell,
    operation_id: Option<&OperationId>,
    trace: Option<&Trace>,
) {
    role.load(Record::Cell(resource.clone(), cell.clone()));
    if let (Some(operation_id), Some(trace)) = (operation_id, trace) {
        role.load(Record::Trace(operation_id.clone(), Some(trace.clone())));
    }
}

impl ResourceState {
    /// The state after a valid event.
    fn after(&self, search: &Search<'_>, event: &Event, cell: Cell) -> Self {
        let mut resource_state = self.clone();
        match event {
            Event::FenceAdvanced { admits, epoch, .. } => {
                resource_state.names_workers |= admits.is_some();
                let fence = Fence { epoch: *epoch, admits: admits.clone() };
                if let Some(earlier) = resource_state.fence.replace(fence)
                    && !search.design.fence().drains()
                {
                    resource_state.earlier.push(earlier);
                    let too_many = resource_state.earlier.len().saturating_sub(EARLIER_MAX);
                    resource_state.earlier.drain(..too_many);
                }
            }
            Event::EffectCommitted { receipt, .. } => {
                resource_state.version = Some(receipt.version_after);
                resource_state.fence = Some(cell.fence);
            }
            Event::EffectRejected { .. } => resource_state.version = Some(cell.version),
            _ => {}
        }
        resource_state
    }
}

impl Known {
    /// Whether a retry has logged the current fence again.
    fn is_repeated_fence(&self, event: &Event) -> bool {
        matches!((event, &self.resource_state.fence), (Event::FenceAdvanced { admits, epoch, .. }, Some(fence))
            if fence.epoch == *epoch && fence.admits == *admits)
    }

    /// Advances by the unlogged steps that this event shows. Returns the kind of a missing receipt.
    fn catch_up_with(&mut self, event: &Event) -> Option<EventKind> {
        let receipt = match event {
            Event::EffectCommitted { receipt, .. } => {
                let holder = &receipt.holder;
                return self.raise(Fence { epoch: holder.epoch, admits: Some(holder.clone()) });
            }
            Event::EffectRejected { holder, reason, version, .. } => {
                let of_fence = self.raise(refusing(holder, *reason));
                let outdated = self.resource_state.version.take_if(|known| *known < *version);
                return outdated.map(|_| EventKind::EffectCommitted).or(of_fence);
            }
            Event::EffectReplayed { receipt, .. } => receipt.clone(),
            Event::Reconciled { operation_id, committed: true, .. } => {
                placeholder_receipt(operation_id.clone(), IntentHash::UNKNOWN)
            }
            _ => return None,
        };
        self.trace.get_or_insert_default().receipt.get_or_insert(receipt);
        Some(EventKind::EffectCommitted)
    }

    /// Moves the fence forward to `needed`. Returns the kind of the receipt that this step lacks.
    fn raise(&mut self, needed: Fence) -> Option<EventKind> {
        let ResourceState { fence, names_workers, .. } = &mut self.resource_state;
        let fence = fence.as_mut()?;
        let is_behind = !fence.covers(needed.epoch, needed.admits.is_none());
        let lacks_worker = !*names_workers && fence.admits.is_none() && fence.epoch == needed.epoch;
        if is_behind || lacks_worker {
            *fence = needed;
        }
        is_behind.then_some(EventKind::FenceAdvanced)
    }

    /// The resource before this event. Unknown parts are inferred from the event.
    fn cell(&self, search: &Search<'_>, event: &Event) -> Cell {
        let design = search.design;
        let ResourceState { version, fence, .. } = &self.resource_state;
        let (version, presumed) = match event {
            // A third party may have written since, so the receipt's version takes precedence.
            Event::EffectCommitted { receipt, .. } => (
                receipt.version_before,
                Fence::default().told(receipt.holder.epoch, Some(receipt.holder.clone())),
            ),
            Event::EffectRejected { version: seen, holder, reason, .. } => {
                let leaves_value =
                    design.destination().rejected_write() == RejectedWrite::LeavesItsValue;
                let written = u64::from(leaves_value);
                let before = Version(seen.version.0.saturating_sub(written));
                let presumed = ResourceVersion { version: before, ..*seen };
                (version.unwrap_or(presumed), refusing(holder, *reason))
            }
            _ => (version.unwrap_or_default(), Fence::default()),
        };
        let is_complete = search.history.is_some();
        let presumed = if is_complete { Fence::default() } else { presumed };
        Cell { version, value: None, fence: fence.clone().unwrap_or(presumed) }
    }

    /// The records of the operation that the destination could have had before this event.
    fn traces(&self, search: &Search<'_>, event: &Event) -> Vec<Option<Trace>> {
        let design = search.design;
        let Some(trace) = &self.trace else {
            if search.history.is_some() {
                return vec![None];
            }
            return match event {
                Event::EffectReplayed { receipt, .. } => vec![Some(Trace {
                    receipt: Some(receipt.clone()),
                    closed: receipt.attempt_id,
                    is_expired: false,
                })],
                Event::EffectRejected { envelope, reason: Rejection::AttemptClosed, .. } => {
                    vec![None, Some(Trace { closed: envelope.attempt_id, ..Trace::default() })]
                }
                _ => vec![None],
            };
        };
        let mut traces = vec![Some(trace.clone())];
        if search.allows_gap && event.kind() == EventKind::EffectRejected {
            // A destination may check its fence before it looks for a receipt.
            traces.push(None);
        }
        match design.identity().retention() {
            Retention::LongerThanRetries => {}
            Retention::ShorterThenNew => traces.push(None),
            Retention::ShorterThenRefuse => traces.push(Some(Trace {
                closed: AttemptId(u32::MAX),
                is_expired: true,
                receipt: trace.receipt.clone(),
            })),
        }
        if design.destination().receipt() == ReceiptKept::AfterEffect && trace.receipt.is_some() {
            traces.push(None);
        }
        traces
    }

    /// The inputs that could have caused this event.
    fn scenarios(
        &self,
        search: &Search<'_>,
        cell: &Cell,
        trace: Option<&Trace>,
        event: &Event,
    ) -> Vec<Scenario> {
        let design = search.design;
        match event {
            Event::FenceAdvanced { resource, admits, epoch } => {
                let mut cases = Vec::new();
                let granted =
                    |holder| search.history.is_none_or(|past| past.granted(resource, holder));
                if design.fence().is_pushed() && admits.as_ref().is_none_or(granted) {
                    cases.push(vec![fence_update(resource, *epoch, admits.clone())]);
                }
                if let Some(holder) = admits {
                    let write = Mutation {
                        envelope: envelope("some operation", AttemptId(1)),
                        resource: resource.clone(),
                        holder: holder.clone(),
                        expected: None,
                        payload: Payload::new(b""),
                    };
                    cases.push(vec![write.arrives(), write.confirmed(true), write.takes_effect()]);
                }
                cases
            }
            Event::EffectCommitted { receipt, expected } => {
                let write = Mutation {
                    envelope: Envelope {
                        intent_hash: receipt.intent_hash,
                        ..envelope(receipt.operation_id.as_str(), receipt.attempt_id)
                    },
                    resource: receipt.resource.clone(),
                    holder: receipt.holder.clone(),
                    expected: *expected,
                    payload: Payload::new(b""),
                };
                let mut cases =
                    vec![vec![write.arrives(), write.confirmed(true), write.takes_effect()]];
                // The write may have been admitted under an earlier fence.
                for fence in self.resource_state.earlier.iter().rev() {
                    let mut inputs = admit_under(&write, cell, fence.clone());
                    inputs.extend([catch_up(&write, cell, trace), write.takes_effect()]);
                    cases.push(inputs);
                }
                cases.extend(misconfigured(&cases));
                cases
            }
            Event::EffectRejected { envelope, resource, holder, reason, payload, .. } => {
                let write = Mutation {
                    envelope: envelope.clone(),
                    resource: resource.clone(),
                    holder: holder.clone(),
                    expected: (*reason == Rejection::VersionConflict)
                        .then(|| different_version(cell.version)),
                    payload: payload.clone().unwrap_or_else(|| Payload::new(b"")),
                };
                let mut cases = vec![
                    vec![write.arrives(), write.confirmed(false)],
                    vec![write.arrives(), write.confirmed(true), write.takes_effect()],
                ];
                let admitting = Fence { epoch: holder.epoch, admits: Some(holder.clone()) };
                let mut ends = vec![write.takes_effect()];
                if design.fence().is_pushed() {
                    ends.push(fence_update(resource, cell.fence.epoch, cell.fence.admits.clone()));
                }
                if search.worker_outputs.reconciles {
                    ends.push(reconcile(
                        &envelope.operation_id,
                        envelope.intent_hash,
                        envelope.attempt_id,
                    ));
                }
                for end in ends {
                    let mut inputs = admit_under(&write, cell, admitting.clone());
                    inputs.extend([catch_up(&write, cell, trace), end]);
                    cases.push(inputs);
                }
                cases.extend(misconfigured(&cases[..1]));
                cases
            }
            Event::EffectReplayed { receipt, attempt_id } => {
                let write = Mutation {
                    envelope: Envelope {
                        intent_hash: receipt.intent_hash,
                        ..envelope(receipt.operation_id.as_str(), *attempt_id)
                    },
                    resource: receipt.resource.clone(),
                    holder: receipt.holder.clone(),
                    expected: None,
                    payload: Payload::new(b""),
                };
                vec![vec![write.arrives()]]
            }
            Event::Reconciled { operation_id, attempt_id, .. }
                if search.worker_outputs.reconciles =>
            {
                let receipt = trace.and_then(|trace| trace.receipt.as_ref());
                let intent_hash =
                    receipt.map_or(IntentHash::UNKNOWN, |receipt| receipt.intent_hash);
                vec![vec![reconcile(operation_id, intent_hash, *attempt_id)]]
            }
            _ => Vec::new(),
        }
    }
}

fn envelope(operation_id: &str, attempt_id: AttemptId) -> Envelope {
    Envelope {
        operation_id: operation_id.into(),
        intent_hash: IntentHash::UNKNOWN,
        attempt_id,
        run_id: "".into(),
        call_id: "".into(),
        approval_id: "".into(),
    }
}

fn fence_update(resource: &ResourceId, epoch: Epoch, holder: Option<Holder>) -> Input<Destination> {
    let resource = resource.clone();
    Input::Message(Actor::Authority, Message::Admit { resource, epoch, holder })
}

fn reconcile(
    operation_id: &OperationId,
    intent_hash: IntentHash,
    attempt_id: AttemptId,
) -> Input<Destination> {
    let from = Actor::Worker(WorkerId::new("a worker"));
    let operation_id = operation_id.clone();
    Input::Message(from, Message::Reconcile { operation_id, intent_hash, attempt_id })
}

/// The inputs that admit a mutation under `fence`, before its operation has a record.
fn admit_under(write: &Mutation, cell: &Cell, fence: Fence) -> Scenario {
    vec![
        Input::Record(Record::Trace(write.envelope.operation_id.clone(), None)),
        Input::Record(Record::Cell(write.resource.clone(), Cell { fence, ..cell.clone() })),
        write.arrives(),
        write.confirmed(true),
    ]
}

/// The record that advances the destination to the tracked state.
fn catch_up(write: &Mutation, cell: &Cell, trace: Option<&Trace>) -> Input<Destination> {
    let (resource, operation_id) = (write.resource.clone(), write.envelope.operation_id.clone());
    Input::Record(Record::Effect(
        resource,
        cell.clone(),
        operation_id,
        trace.cloned().unwrap_or_default(),
    ))
}

/// The first scenario, with a misconfigured fence.
fn misconfigured(cases: &[Scenario]) -> Vec<Scenario> {
    let broken = |inputs: &Scenario| {
        std::iter::once(Input::Record(Record::Misconfigured))
            .chain(inputs.iter().cloned())
            .collect()
    };
    cases.iter().take(1).map(broken).collect()
}

/// A fence that rejects this holder for this reason.
fn refusing(holder: &Holder, reason: Rejection) -> Fence {
    let Holder { epoch, .. } = *holder;
    let other = |epoch| Some(Holder { worker: WorkerId::new("another worker"), epoch });
    match reason {
        Rejection::StaleEpoch => Fence { epoch: epoch.next(), admits: other(epoch.next()) },
        Rejection::UnknownEpoch => {
            let earlier = Epoch(epoch.0.saturating_sub(1));
            Fence { epoch: earlier, admits: other(earlier) }
        }
        Rejection::OtherWorker => Fence { epoch, admits: other(epoch) },
        Rejection::Sealed => Fence { epoch, admits: None },
        _ => Fence { epoch, admits: Some(holder.clone()) },
    }
}

/// A version that differs in every field.
fn different_version(version: ResourceVersion) -> ResourceVersion {
    ResourceVersion {
        incarnation: Incarnation(version.incarnation.0 + 1),
        version: Version(version.version.0 + 1),
    }
}

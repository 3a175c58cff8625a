//! Validation of the destination's events for a resource and an operation.
//!
//! All that it keeps is in what it says: the state of a resource, whom its fence admits, which tries are closed.
//! Hidden is what is inside: a mutation is let in, and a step later it has its effect, or is aborted.

use super::plain::plain;
use super::play::{Clock, Input};
use super::search::{Due, Search};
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

/// How many earlier fences are remembered, where a write that they admitted may go on.
const EARLIER_MAX: usize = 16;

/// What is known of one resource.
#[derive(Clone, Debug, Default)]
pub(super) struct Place {
    version: Option<ResourceVersion>,
    fence: Option<Fence>,
    /// The fences before, the latest last.
    earlier: Vec<Fence>,
}

/// One resource and one operation, as they are known when an event about them comes.
struct Known {
    place: Place,
    trace: Option<Trace>,
}

type Way = Vec<Input<Destination>>;

/// A mutation as it arrives.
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
        Input::Hears(from, Message::Apply { envelope, resource, holder, expected, payload })
    }

    /// The authority's answer, where it is asked.
    fn confirmed(&self, is_current: bool) -> Input<Destination> {
        let (resource, holder) = (self.resource.clone(), self.holder.clone());
        Input::Hears(Actor::Authority, Message::Confirmed { resource, holder, is_current })
    }

    fn takes_effect(&self) -> Input<Destination> {
        let Envelope { operation_id, attempt_id, .. } = self.envelope.clone();
        Input::Gets(Signal::Effect(operation_id, attempt_id))
    }
}

/// What is known after this event, if the destination can say it.
pub(super) fn takes(
    search: &mut Search<'_>,
    place: Option<&Place>,
    trace: Option<&Trace>,
    said: &Event,
) -> Option<(Place, Option<Trace>)> {
    let known = Known { place: place.cloned().unwrap_or_default(), trace: trace.cloned() };
    let event = &plain(said);
    let nowhere = ResourceId::new("");
    let resource = event.resource().unwrap_or(&nowhere);
    if let Event::ResourceRecreated { version, .. } = event {
        // How somebody else numbers what they make is their affair.
        return Some((Place { version: Some(*version), ..known.place }, known.trace));
    }
    let cell = known.cell(search, event);
    search.is_presumed = known.place.version.is_none();
    for trace in known.traces(search, event) {
        for way in known.ways(search, &cell, trace.as_ref(), event) {
            let mut role = Destination::new([]);
            load(&mut role, resource, &cell, event.operation_id(), trace.as_ref());
            if let Some(role) = search.leads(role, Clock::Early, way, event) {
                search.due.clear();
                if matches!(event, Event::FenceAdvanced { .. })
                    && !search.design.fence().is_pushed()
                {
                    // Only an effect moves it then, and that is told of next.
                    search.due.push(Due::Like(EventKind::EffectCommitted, resource.clone()));
                }
                let reached = role.cell(resource);
                let trace = event.operation_id().and_then(|id| role.remembered(id).cloned());
                return Some((known.place.after(search, said, reached), trace));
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

impl Place {
    /// The resource after an event that was explained.
    fn after(&self, search: &Search<'_>, event: &Event, cell: Cell) -> Self {
        let mut place = self.clone();
        match event {
            Event::FenceAdvanced { admits, epoch, .. } => {
                let fence = Fence { epoch: *epoch, admits: admits.clone() };
                if let Some(earlier) = place.fence.replace(fence)
                    && !search.design.fence().drains()
                {
                    place.earlier.push(earlier);
                    let too_many = place.earlier.len().saturating_sub(EARLIER_MAX);
                    place.earlier.drain(..too_many);
                }
            }
            Event::EffectCommitted { receipt, .. } => {
                place.version = Some(receipt.version_after);
                place.fence = Some(cell.fence);
            }
            Event::EffectRejected { .. } => place.version = Some(cell.version),
            _ => {}
        }
        place
    }
}

impl Known {
    /// The resource before this event. What is not known is taken from the event itself.
    fn cell(&self, search: &Search<'_>, event: &Event) -> Cell {
        let design = search.design;
        let Place { version, fence, .. } = &self.place;
        let (version, presumed) = match event {
            // Somebody else may have written in between; what is judged is what a write was to replace.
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
        let is_whole = search.others.is_some();
        let presumed = if is_whole { Fence::default() } else { presumed };
        Cell { version, value: None, fence: fence.clone().unwrap_or(presumed) }
    }

    /// What the destination may remember of the operation before this event.
    fn traces(&self, search: &Search<'_>, event: &Event) -> Vec<Option<Trace>> {
        let design = search.design;
        let Some(trace) = &self.trace else {
            if search.others.is_some() {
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

    /// What may have happened before this event.
    fn ways(
        &self,
        search: &Search<'_>,
        cell: &Cell,
        trace: Option<&Trace>,
        event: &Event,
    ) -> Vec<Way> {
        let design = search.design;
        match event {
            Event::FenceAdvanced { resource, admits, epoch } => {
                let mut ways = Vec::new();
                let can_be =
                    |holder| search.others.is_none_or(|others| others.granted(resource, holder));
                if design.fence().is_pushed() && admits.as_ref().is_none_or(can_be) {
                    ways.push(vec![told(resource, *epoch, admits.clone())]);
                }
                if let Some(holder) = admits {
                    let write = Mutation {
                        envelope: envelope("some operation", AttemptId(1)),
                        resource: resource.clone(),
                        holder: holder.clone(),
                        expected: None,
                        payload: Payload::new(b""),
                    };
                    ways.push(vec![write.arrives(), write.confirmed(true), write.takes_effect()]);
                }
                ways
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
                let mut ways =
                    vec![vec![write.arrives(), write.confirmed(true), write.takes_effect()]];
                // It may have been let in long ago.
                for fence in self.place.earlier.iter().rev() {
                    let mut way = inside(&write, cell, fence.clone());
                    way.extend([present(&write, cell, trace), write.takes_effect()]);
                    ways.push(way);
                }
                ways.extend(misconfigured(&ways));
                ways
            }
            Event::EffectRejected { envelope, resource, holder, reason, payload, .. } => {
                let write = Mutation {
                    envelope: envelope.clone(),
                    resource: resource.clone(),
                    holder: holder.clone(),
                    expected: (*reason == Rejection::VersionConflict)
                        .then(|| another(cell.version)),
                    payload: payload.clone().unwrap_or_else(|| Payload::new(b"")),
                };
                let mut ways = vec![
                    vec![write.arrives(), write.confirmed(false)],
                    vec![write.arrives(), write.confirmed(true), write.takes_effect()],
                ];
                let admitting = Fence { epoch: holder.epoch, admits: Some(holder.clone()) };
                let mut ends = vec![write.takes_effect()];
                if design.fence().is_pushed() {
                    ends.push(told(resource, cell.fence.epoch, cell.fence.admits.clone()));
                }
                if search.habits.reconciles {
                    ends.push(asked(
                        &envelope.operation_id,
                        envelope.intent_hash,
                        envelope.attempt_id,
                    ));
                }
                for end in ends {
                    let mut way = inside(&write, cell, admitting.clone());
                    way.extend([present(&write, cell, trace), end]);
                    ways.push(way);
                }
                ways.extend(misconfigured(&ways[..1]));
                ways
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
            Event::Reconciled { operation_id, attempt_id, .. } if search.habits.reconciles => {
                let receipt = trace.and_then(|trace| trace.receipt.as_ref());
                let intent_hash =
                    receipt.map_or(IntentHash::UNKNOWN, |receipt| receipt.intent_hash);
                vec![vec![asked(operation_id, intent_hash, *attempt_id)]]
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

fn told(resource: &ResourceId, epoch: Epoch, holder: Option<Holder>) -> Input<Destination> {
    let resource = resource.clone();
    Input::Hears(Actor::Authority, Message::Admit { resource, epoch, holder })
}

fn asked(
    operation_id: &OperationId,
    intent_hash: IntentHash,
    attempt_id: AttemptId,
) -> Input<Destination> {
    let from = Actor::Worker(WorkerId::new("a worker"));
    let operation_id = operation_id.clone();
    Input::Hears(from, Message::Reconcile { operation_id, intent_hash, attempt_id })
}

/// A mutation is let in under another fence, before anything was known of its operation.
fn inside(write: &Mutation, cell: &Cell, fence: Fence) -> Way {
    vec![
        Input::Keeps(Record::Trace(write.envelope.operation_id.clone(), None)),
        Input::Keeps(Record::Cell(write.resource.clone(), Cell { fence, ..cell.clone() })),
        write.arrives(),
        write.confirmed(true),
    ]
}

/// Meanwhile things have come to be as they are.
fn present(write: &Mutation, cell: &Cell, trace: Option<&Trace>) -> Input<Destination> {
    let (resource, operation_id) = (write.resource.clone(), write.envelope.operation_id.clone());
    Input::Keeps(Record::Effect(
        resource,
        cell.clone(),
        operation_id,
        trace.cloned().unwrap_or_default(),
    ))
}

/// The same ways with a fence that does not work.
fn misconfigured(ways: &[Way]) -> Vec<Way> {
    let broken = |way: &Way| {
        std::iter::once(Input::Keeps(Record::Misconfigured)).chain(way.iter().cloned()).collect()
    };
    ways.iter().take(1).map(broken).collect()
}

/// A fence that refuses this holder for this reason.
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

/// A state that differs from this one in whatever may be compared.
fn another(version: ResourceVersion) -> ResourceVersion {
    ResourceVersion {
        incarnation: Incarnation(version.incarnation.0 + 1),
        version: Version(version.version.0 + 1),
    }
}

//! The validator's state for each resource, operation and intent.

use std::collections::{BTreeMap, BTreeSet};

use super::bounded::Bounded;
use super::history::History;
use super::normalize::normalize;
use super::search::{Pending, Search};
use super::speaker::Role;
use super::{agents, authority, destination, ledger, workers};
use crate::event::Event;
use crate::identity::{ApprovalId, OperationId};
use crate::intent::IntentHash;
use crate::resource::ResourceId;
use crate::role::destination::Trace;

/// The minimum number of resources, operations and intents retained. An evicted one is treated as
/// new.
const RETAINED_MIN: usize = 50_000;

/// The maximum number of pending events per host. Older ones are assumed to be missing from the
/// log.
const PENDING_MAX: usize = 32;

/// An interned host name.
pub(super) type Host = usize;

#[derive(Clone, Debug)]
pub(super) struct Memory {
    hosts: BTreeMap<String, Host>,
    seen: BTreeSet<Role>,
    tenures: Bounded<ResourceId, Reported<authority::State>>,
    resources: Bounded<ResourceId, Reported<destination::ResourceState>>,
    traces: Bounded<OperationId, Reported<Trace>>,
    operations: Bounded<OperationId, Reported<ledger::State>>,
    claims: Bounded<IntentHash, OperationId>,
    approvals: Bounded<ApprovalId, OperationId>,
    attempts: Bounded<(Host, OperationId), workers::State>,
    intents: Bounded<IntentHash, Reported<agents::State>>,
    /// The remaining events of each host's current step.
    pending: BTreeMap<Host, Vec<Pending>>,
    /// The events of all roles, if the log is complete.
    history: Option<History>,
}

/// Tracked state, and the host that reported it. Hosts have no common order, so one host's state
/// cannot be used to validate another's events.
#[derive(Clone, Debug)]
struct Reported<T> {
    by: Host,
    value: T,
}

/// The state change from a valid event.
pub(super) enum Update {
    Authority(authority::State),
    Destination(destination::ResourceState, Option<Trace>),
    Ledger(Option<ledger::State>),
    Worker(workers::State),
    Agent(agents::State),
    /// The event was pending, at this index.
    Pending(usize),
}

/// The state of `key`, if this host reported it.
fn reported<'a, K: Ord + Clone, T>(
    map: &'a Bounded<K, Reported<T>>,
    by: Host,
    key: Option<&K>,
) -> Option<&'a T> {
    map.get(key?).filter(|reported| reported.by == by).map(|reported| &reported.value)
}

impl Memory {
    /// Creates an empty state. A complete log contains every event, in one total order.
    pub(super) fn new(is_complete: bool) -> Self {
        Self {
            hosts: BTreeMap::new(),
            seen: BTreeSet::new(),
            tenures: Bounded::new(RETAINED_MIN),
            resources: Bounded::new(RETAINED_MIN),
            traces: Bounded::new(RETAINED_MIN),
            operations: Bounded::new(RETAINED_MIN),
            claims: Bounded::new(RETAINED_MIN),
            approvals: Bounded::new(RETAINED_MIN),
            attempts: Bounded::new(RETAINED_MIN),
            intents: Bounded::new(RETAINED_MIN),
            pending: BTreeMap::new(),
            history: is_complete.then(|| History::new(RETAINED_MIN)),
        }
    }

    pub(super) fn has_seen(&self, role: Role) -> bool {
        self.seen.contains(&role)
    }

    pub(super) fn history(&self) -> Option<&History> {
        self.history.as_ref()
    }

    /// Interns a host name.
    pub(super) fn host(&mut self, name: &str) -> Host {
        if let Some(host) = self.hosts.get(name) {
            return *host;
        }
        let host = self.hosts.len();
        self.hosts.insert(name.to_owned(), host);
        host
    }

    /// The key for a host's pending events. In a complete log, a step's events are adjacent, so all
    /// hosts share one key.
    fn pending_key(&self, by: Host) -> Host {
        if self.history.is_some() { 0 } else { by }
    }

    /// Returns the update for an event, or `None` if its role cannot emit it now.
    pub(super) fn explain(
        &self,
        search: &mut Search<'_>,
        by: Host,
        event: &Event,
    ) -> Option<Update> {
        if let Some(pending) =
            self.pending.get(&self.pending_key(by)).filter(|pending| !pending.is_empty())
        {
            let observed = normalize(event);
            let index = pending.iter().position(|pending| match pending {
                Pending::Exactly(pending) => *pending == observed,
                Pending::Like(kind, resource) => {
                    *kind == event.kind() && Some(resource) == event.resource()
                }
            });
            match (index, &self.history) {
                (Some(index), _) if matches!(pending[index], Pending::Exactly(_)) => {
                    return Some(Update::Pending(index));
                }
                (Some(0), _) | (_, None) => {}
                // A step's events must be adjacent.
                _ => {
                    let instead = pending.iter().take(1).filter_map(|pending| match pending {
                        Pending::Exactly(pending) => Some(pending.clone()),
                        Pending::Like(..) => None,
                    });
                    search.unexplained.instead.extend(instead);
                    return None;
                }
            }
        }
        let (resource, operation_id) = (event.resource(), event.operation_id());
        match Role::of(event.kind()) {
            Role::Authority => {
                let known = reported(&self.tenures, by, resource);
                authority::explain(search, known, event).map(Update::Authority)
            }
            Role::Destination => {
                let resource_state = reported(&self.resources, by, resource);
                let trace = reported(&self.traces, by, operation_id);
                let (resource_state, trace) =
                    destination::explain(search, resource_state, trace, event)?;
                Some(Update::Destination(resource_state, trace))
            }
            Role::Ledger => {
                let known = ledger::Known {
                    state: reported(&self.operations, by, operation_id),
                    duplicate: self.duplicate(event),
                    used_by: self.used_by(event),
                };
                ledger::explain(search, &known, event).map(Update::Ledger)
            }
            Role::Worker => {
                let known = self.attempts.get(&(by, operation_id?.clone()));
                let entry = self.operations.get(operation_id?).map(|reported| &reported.value);
                workers::explain(search, known, entry, event).map(Update::Worker)
            }
            Role::Agent => {
                let intent_hash = event.intent_hash()?;
                let known = reported(&self.intents, by, Some(&intent_hash));
                let claimed = self.claims.get(&intent_hash);
                let entry =
                    claimed.and_then(|id| self.operations.get(id)).map(|reported| &reported.value);
                agents::explain(search, known, entry, event).map(Update::Agent)
            }
        }
    }

    /// Another operation that was claimed for the same intent.
    fn duplicate(&self, event: &Event) -> Option<(&OperationId, &ledger::State)> {
        let Event::OperationClaimed { operation_id, intent_hash, .. } = event else { return None };
        let duplicate = self.claims.get(intent_hash).filter(|claimed| *claimed != operation_id)?;
        Some((duplicate, &self.operations.get(duplicate)?.value))
    }

    /// Another operation that used the same approval.
    fn used_by(&self, event: &Event) -> Option<&OperationId> {
        let Event::ApprovalUsed { approval_id, operation_id, .. } = event else { return None };
        self.approvals.get(approval_id).filter(|user| *user != operation_id)
    }

    /// Applies an event's update, and records the remaining events of its step.
    pub(super) fn apply(
        &mut self,
        by: Host,
        event: &Event,
        update: Update,
        mut next: Vec<Pending>,
    ) {
        self.seen.insert(Role::of(event.kind()));
        if let Some(history) = &mut self.history {
            history.record(event);
        }
        let pending = self.pending.entry(self.pending_key(by)).or_default();
        match update {
            Update::Pending(index) => {
                pending.remove(index);
            }
            // In an incomplete log, the pending events can come later or never.
            _ if self.history.is_none() => {
                pending.append(&mut next);
                let too_many = pending.len().saturating_sub(PENDING_MAX);
                pending.drain(..too_many);
            }
            _ => *pending = next,
        }
        match update {
            Update::Pending(_) => {}
            Update::Authority(value) => {
                if let Some(resource) = event.resource() {
                    self.tenures.insert(resource.clone(), Reported { by, value });
                }
            }
            Update::Destination(value, trace) => {
                if let Some(resource) = event.resource() {
                    self.resources.insert(resource.clone(), Reported { by, value });
                }
                match (event.operation_id(), trace) {
                    (Some(id), Some(value)) => {
                        self.traces.insert(id.clone(), Reported { by, value });
                    }
                    (Some(id), None) => self.traces.remove(id),
                    (None, _) => {}
                }
            }
            Update::Ledger(state) => self.update_operation(by, event, state),
            Update::Worker(state) => {
                if let Some(id) = event.operation_id() {
                    self.attempts.insert((by, id.clone()), state);
                }
            }
            Update::Agent(value) => {
                if let Some(intent_hash) = event.intent_hash() {
                    self.intents.insert(intent_hash, Reported { by, value });
                }
            }
        }
    }

    fn update_operation(&mut self, by: Host, event: &Event, state: Option<ledger::State>) {
        let Some(operation_id) = event.operation_id() else { return };
        match state {
            Some(value) => self.operations.insert(operation_id.clone(), Reported { by, value }),
            None => self.operations.remove(operation_id),
        }
        match event {
            Event::OperationClaimed { intent_hash, .. } => {
                self.claims.insert(*intent_hash, operation_id.clone());
            }
            Event::ApprovalUsed { approval_id, .. } => {
                self.approvals.insert(approval_id.clone(), operation_id.clone());
            }
            _ => {}
        }
    }

    /// Clears the state of an invalid event's subjects.
    pub(super) fn reset(&mut self, by: Host, event: &Event) {
        if let Some(resource) = event.resource() {
            self.tenures.remove(resource);
            self.resources.remove(resource);
        }
        if let Some(operation_id) = event.operation_id() {
            self.traces.remove(operation_id);
            self.operations.remove(operation_id);
            self.attempts.remove(&(by, operation_id.clone()));
        }
        if let Some(intent_hash) = event.intent_hash() {
            self.intents.remove(&intent_hash);
        }
    }
}

//! The validator's state: one strand per resource, operation and intent.

use std::collections::{BTreeMap, BTreeSet};

use super::bounded::Bounded;
use super::others::Others;
use super::plain::plain;
use super::search::{Due, Search};
use super::speaker::Role;
use super::{agents, authority, destination, ledger, workers};
use crate::event::Event;
use crate::identity::{ApprovalId, OperationId};
use crate::intent::IntentHash;
use crate::resource::ResourceId;
use crate::role::destination::Trace;

/// How many resources, operations and intents are remembered at least. What is quiet for longer is judged as if it were
/// new.
const REMEMBERED: usize = 50_000;

/// How many events of a host can be due at once: the rest is never written down.
const DUE_MAX: usize = 32;

/// Who says something, as a number.
pub(super) type Host = usize;

/// All that is known.
#[derive(Clone, Debug)]
pub(super) struct Memory {
    hosts: BTreeMap<String, Host>,
    heard: BTreeSet<Role>,
    tenures: Bounded<ResourceId, Told<authority::Strand>>,
    places: Bounded<ResourceId, Told<destination::Place>>,
    traces: Bounded<OperationId, Told<Trace>>,
    operations: Bounded<OperationId, Told<ledger::Strand>>,
    claims: Bounded<IntentHash, OperationId>,
    approvals: Bounded<ApprovalId, OperationId>,
    tries: Bounded<(Host, OperationId), workers::Strand>,
    intents: Bounded<IntentHash, Told<agents::Strand>>,
    /// What each host still has to say of a step that it has begun to tell of.
    due: BTreeMap<Host, Vec<Due>>,
    /// What everybody has said, if the log is whole.
    others: Option<Others>,
}

/// What is known of something, and from whom. Two hosts that speak for the same thing have no common order, so what one
/// of them said is nothing against which the other can be held.
#[derive(Clone, Debug)]
struct Told<T> {
    by: Host,
    what: T,
}

/// What an event adds, once it is explained.
pub(super) enum Learnt {
    Authority(authority::Strand),
    Destination(destination::Place, Option<Trace>),
    Ledger(Option<ledger::Strand>),
    Worker(workers::Strand),
    Agent(agents::Strand),
    /// It was due, and is known already. This is its place among what is.
    Due(usize),
}

/// What this host has told of something.
fn told<'a, K: Ord + Clone, T>(
    map: &'a Bounded<K, Told<T>>,
    by: Host,
    key: Option<&K>,
) -> Option<&'a T> {
    map.get(key?).filter(|told| told.by == by).map(|told| &told.what)
}

impl Memory {
    /// Nothing is known. A log that is whole has all that was ever said, in one order.
    pub(super) fn new(is_whole: bool) -> Self {
        Self {
            hosts: BTreeMap::new(),
            heard: BTreeSet::new(),
            tenures: Bounded::new(REMEMBERED),
            places: Bounded::new(REMEMBERED),
            traces: Bounded::new(REMEMBERED),
            operations: Bounded::new(REMEMBERED),
            claims: Bounded::new(REMEMBERED),
            approvals: Bounded::new(REMEMBERED),
            tries: Bounded::new(REMEMBERED),
            intents: Bounded::new(REMEMBERED),
            due: BTreeMap::new(),
            others: is_whole.then(|| Others::new(REMEMBERED)),
        }
    }

    pub(super) fn has_heard(&self, role: Role) -> bool {
        self.heard.contains(&role)
    }

    pub(super) fn others(&self) -> Option<&Others> {
        self.others.as_ref()
    }

    /// The number of a host.
    pub(super) fn host(&mut self, name: &str) -> Host {
        if let Some(host) = self.hosts.get(name) {
            return *host;
        }
        let host = self.hosts.len();
        self.hosts.insert(name.to_owned(), host);
        host
    }

    /// Under whose number it is kept what a host has to say yet. Where all have one order, nothing at all comes between
    /// the events of one step.
    fn teller(&self, by: Host) -> Host {
        if self.others.is_some() { 0 } else { by }
    }

    /// What follows from an event, if the role that it is of can say it now.
    pub(super) fn explains(
        &self,
        search: &mut Search<'_>,
        by: Host,
        event: &Event,
    ) -> Option<Learnt> {
        if let Some(due) = self.due.get(&self.teller(by)).filter(|due| !due.is_empty()) {
            let said = plain(event);
            let place = due.iter().position(|due| match due {
                Due::Exactly(due) => *due == said,
                Due::Like(kind, resource) => {
                    *kind == event.kind() && Some(resource) == event.resource()
                }
            });
            match (place, &self.others) {
                (Some(place), _) if matches!(due[place], Due::Exactly(_)) => {
                    return Some(Learnt::Due(place));
                }
                (Some(0), _) | (_, None) => {}
                // Nothing comes between the events of one step.
                _ => {
                    let instead = due.iter().take(1).filter_map(|due| match due {
                        Due::Exactly(due) => Some(due.clone()),
                        Due::Like(..) => None,
                    });
                    search.unexplained.instead.extend(instead);
                    return None;
                }
            }
        }
        let (resource, operation_id) = (event.resource(), event.operation_id());
        match Role::of(event.kind()) {
            Role::Authority => {
                let known = told(&self.tenures, by, resource);
                authority::takes(search, known, event).map(Learnt::Authority)
            }
            Role::Destination => {
                let place = told(&self.places, by, resource);
                let trace = told(&self.traces, by, operation_id);
                let (place, trace) = destination::takes(search, place, trace, event)?;
                Some(Learnt::Destination(place, trace))
            }
            Role::Ledger => {
                let known = ledger::Known {
                    strand: told(&self.operations, by, operation_id),
                    twin: self.twin(event),
                    used_by: self.used_by(event),
                };
                ledger::takes(search, &known, event).map(Learnt::Ledger)
            }
            Role::Worker => {
                let known = self.tries.get(&(by, operation_id?.clone()));
                let entry = self.operations.get(operation_id?).map(|told| &told.what);
                workers::takes(search, known, entry, event).map(Learnt::Worker)
            }
            Role::Agent => {
                let intent_hash = event.intent_hash()?;
                let known = told(&self.intents, by, Some(&intent_hash));
                let claimed = self.claims.get(&intent_hash);
                let entry = claimed.and_then(|id| self.operations.get(id)).map(|told| &told.what);
                agents::takes(search, known, entry, event).map(Learnt::Agent)
            }
        }
    }

    /// Another operation that was claimed for the same intent.
    fn twin(&self, event: &Event) -> Option<(&OperationId, &ledger::Strand)> {
        let Event::OperationClaimed { operation_id, intent_hash, .. } = event else { return None };
        let twin = self.claims.get(intent_hash).filter(|claimed| *claimed != operation_id)?;
        Some((twin, &self.operations.get(twin)?.what))
    }

    /// Another operation for which the same consent was used.
    fn used_by(&self, event: &Event) -> Option<&OperationId> {
        let Event::ApprovalUsed { approval_id, operation_id, .. } = event else { return None };
        self.approvals.get(approval_id).filter(|user| *user != operation_id)
    }

    /// Keeps what follows from an event, and what its host has to say yet.
    pub(super) fn learns(&mut self, by: Host, event: &Event, learnt: Learnt, mut next: Vec<Due>) {
        self.heard.insert(Role::of(event.kind()));
        if let Some(others) = &mut self.others {
            others.hear(event);
        }
        let due = self.due.entry(self.teller(by)).or_default();
        match learnt {
            Learnt::Due(place) => {
                due.remove(place);
            }
            // Who has no order may say them later, or never.
            _ if self.others.is_none() => {
                due.append(&mut next);
                let too_many = due.len().saturating_sub(DUE_MAX);
                due.drain(..too_many);
            }
            _ => *due = next,
        }
        match learnt {
            Learnt::Due(_) => {}
            Learnt::Authority(what) => {
                if let Some(resource) = event.resource() {
                    self.tenures.insert(resource.clone(), Told { by, what });
                }
            }
            Learnt::Destination(what, trace) => {
                if let Some(resource) = event.resource() {
                    self.places.insert(resource.clone(), Told { by, what });
                }
                match (event.operation_id(), trace) {
                    (Some(id), Some(what)) => self.traces.insert(id.clone(), Told { by, what }),
                    (Some(id), None) => self.traces.remove(id),
                    (None, _) => {}
                }
            }
            Learnt::Ledger(strand) => self.learns_of_operation(by, event, strand),
            Learnt::Worker(strand) => {
                if let Some(id) = event.operation_id() {
                    self.tries.insert((by, id.clone()), strand);
                }
            }
            Learnt::Agent(what) => {
                if let Some(intent_hash) = event.intent_hash() {
                    self.intents.insert(intent_hash, Told { by, what });
                }
            }
        }
    }

    fn learns_of_operation(&mut self, by: Host, event: &Event, strand: Option<ledger::Strand>) {
        let Some(operation_id) = event.operation_id() else { return };
        match strand {
            Some(what) => self.operations.insert(operation_id.clone(), Told { by, what }),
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

    /// After an event that nothing explains, nothing is known of what it is about.
    pub(super) fn forgets(&mut self, by: Host, event: &Event) {
        if let Some(resource) = event.resource() {
            self.tenures.remove(resource);
            self.places.remove(resource);
        }
        if let Some(operation_id) = event.operation_id() {
            self.traces.remove(operation_id);
            self.operations.remove(operation_id);
            self.tries.remove(&(by, operation_id.clone()));
        }
        if let Some(intent_hash) = event.intent_hash() {
            self.intents.remove(&intent_hash);
        }
    }
}

//! Records what a [`History`] needs, and builds one from a run in progress.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use holdover_history::rows::RowWrite;
use holdover_history::{
    Delivery, History, Host, HostKind, Kind, Observed, Operation, OutsideWrite, Reply, Store,
    WallClocks,
};
use holdover_standin::{Answered, Write};
use holdover_wire::{Access, Change};

use super::is_inspector;
use crate::fault::Fault;
use crate::stand_in::StandIn;
use crate::stand_in::deliveries::Deliveries;
use crate::stand_in::sender::call_index;
use crate::system::webhooks::WebhookSources;
use crate::wire::{Call, ConnectionId, PacketThreads, Request, ResponseClass, site_role};
use crate::world::{FastForwarded, HostFacts, Sight, SightKind, Watches, World, nanoseconds};

/// What a run's events and packets do not show.
#[derive(Default)]
pub(super) struct Sights {
    /// The requests to stand-ins that have no event, after their host and time.
    unwatched: Vec<(Arc<str>, u64, Write)>,
    pub(super) deliveries: Deliveries,
    threads: PacketThreads,
    syncs_ns: BTreeMap<Arc<str>, Vec<u64>>,
    stops_ns: BTreeMap<Arc<str>, Vec<u64>>,
    clocks: WallClocks,
}

impl Sights {
    pub(super) fn watch(world: &mut World) -> Rc<RefCell<Self>> {
        let sights = Rc::<RefCell<Self>>::default();
        let own = Rc::clone(&sights);
        let kinds = Watches::of(&[
            SightKind::Shown,
            SightKind::Leaves,
            SightKind::Syncs,
            SightKind::Down,
            SightKind::Struck,
            SightKind::Ended,
        ]);
        world.watch_only(kinds, move |sight| own.borrow_mut().add(sight));
        sights
    }

    pub(super) fn has_unwatched_request(&self) -> bool {
        !self.unwatched.is_empty()
    }

    fn add(&mut self, sight: &Sight<'_>) {
        self.threads.see(sight);
        match *sight {
            Sight::Shown { at_ns, host, what } => {
                if let Some(Answered { unwatched: Some(write), .. }) = what.downcast_ref() {
                    self.unwatched.push((host.into(), at_ns, Write::clone(write)));
                }
                if let Some(FastForwarded(by)) = what.downcast_ref() {
                    self.clocks.step(host, at_ns, (nanoseconds(*by) / 1_000).cast_signed());
                }
                self.deliveries.add(at_ns, host, what);
            }
            Sight::Syncs { at_ns, host } => {
                self.syncs_ns.entry(host.into()).or_default().push(at_ns);
            }
            Sight::Down { at_ns, host } => {
                self.stops_ns.entry(host.into()).or_default().push(at_ns);
            }
            Sight::Struck { at_ns, fault: Fault::ClockStep { host, by_us } } => {
                self.clocks.step(host, at_ns, *by_us);
            }
            Sight::Struck { at_ns, fault: Fault::ClockDrift { host, ppm, .. } } => {
                self.clocks.change_rate(host, at_ns, i64::from(*ppm));
            }
            Sight::Ended { at_ns, fault: Fault::ClockDrift { host, ppm, .. } } => {
                self.clocks.change_rate(host, at_ns, -i64::from(*ppm));
            }
            _ => {}
        }
    }
}

/// Whether a call belongs to the system, rather than to a check of its state.
pub(super) fn is_own_call(call: &Call) -> bool {
    !is_inspector(&call.client) && !is_inspector(&call.server)
}

/// The history of a world with these calls. Its operations are the [own](is_own_call) ones, in order.
pub(super) fn of(
    world: &World,
    calls: &[Call],
    sights: &Sights,
    stand_ins: &[StandIn],
    webhook_sources: &WebhookSources,
    file_writes: Vec<RowWrite>,
    has_failed_client: bool,
) -> History {
    let hosts = world.hosts();
    let replicas = replicas(&hosts);
    let mut places = Vec::new();
    let mut converter = Converter::new(&hosts, stand_ins, webhook_sources);
    let mut operations = Vec::new();
    for call in calls {
        places.push(is_own_call(call).then_some(operations.len()));
        if is_own_call(call) {
            operations.push(converter.operation(call, &sights.threads));
        }
    }
    let records = world.records();
    let recorded = records.iter().enumerate().filter_map(|(index, record)| {
        Some((&record.host, record.at_ns, record.event.get::<Write>()?, Some(index)))
    });
    let unwatched = sights.unwatched.iter().map(|(host, at_ns, write)| (host, *at_ns, write, None));
    let mut writes = Vec::new();
    for (host, at_ns, write, record) in recorded.chain(unwatched) {
        let is_judged = stand_ins.iter().any(|one| one.has_rules && *one.name == **host);
        let place = call_index(write, host, at_ns, calls).map(|index| places[index]);
        if is_judged && place != Some(None) {
            let mut outside = OutsideWrite::new(write.clone(), Arc::clone(host), at_ns, &replicas);
            outside.record = record;
            outside.is_paid =
                write.object.as_ref().is_some_and(|path| sights.deliveries.is_paid(host, path));
            outside.call = place.flatten();
            writes.push(outside);
        }
    }
    writes.sort_by_key(|write| write.at_ns);
    History::new(Observed {
        operations,
        writes,
        events: sights.deliveries.events(),
        waiting_buyers: sights.deliveries.waiting_buyers(),
        file_writes,
        replicas,
        syncs_ns: sights.syncs_ns.clone(),
        stops_ns: sights.stops_ns.clone(),
        has_failed_client,
        start_unix_ns: world.start_unix_ns(),
        clocks: sights.clocks.clone(),
        end_ns: nanoseconds(world.now()),
    })
}

/// The roles of a call's sender and recipient, and its request.
type SiteKey = (Arc<str>, Arc<str>, Option<Arc<Request>>);

/// Turns calls into operations, and numbers their sites and connections.
struct Converter<'a> {
    hosts: BTreeMap<&'a str, Host>,
    webhook_sources: &'a WebhookSources,
    sites: BTreeMap<SiteKey, usize>,
    /// Each is decoded once, by its store's role and its request.
    accesses: BTreeMap<(Arc<str>, Arc<Request>, Change), Arc<Access>>,
    connections: BTreeMap<ConnectionId, usize>,
}

impl<'a> Converter<'a> {
    fn new(
        hosts: &'a [HostFacts],
        stand_ins: &[StandIn],
        webhook_sources: &'a WebhookSources,
    ) -> Self {
        let host = |facts: &'a HostFacts| {
            let kind = if facts.is_client {
                HostKind::Client
            } else if stand_ins.iter().any(|stand_in| stand_in.name == facts.name) {
                HostKind::StandIn
            } else {
                HostKind::Server
            };
            let name = &*facts.name;
            (name, Host { name: name.into(), role: site_role(name).into(), kind })
        };
        Self {
            hosts: hosts.iter().map(host).collect(),
            webhook_sources,
            sites: BTreeMap::new(),
            accesses: BTreeMap::new(),
            connections: BTreeMap::new(),
        }
    }

    fn operation(&mut self, call: &Call, threads: &PacketThreads) -> Operation {
        let sender = self.hosts[&*call.client].clone();
        let recipient = self.hosts[&*call.server].clone();
        let is_decoded = call.protocol.is_some();
        let request = (is_decoded && !call.request.is_setup).then(|| Arc::clone(&call.request));
        let is_work =
            request.as_ref().map_or(!is_decoded, |one| one.writes || !one.target.is_empty());
        let key = (Arc::clone(&sender.role), Arc::clone(&recipient.role), request.clone());
        let site = number(&mut self.sites, key);
        let access = self.access(call, &recipient.role);
        let delivery = self.delivery(call);
        let webhook = self
            .webhook_sources
            .style(&sender.name, sender.kind == HostKind::Client, &call.data)
            .filter(|_| recipient.kind == HostKind::Server);
        let (kind, host, peer) = if call.is_push {
            (Kind::Push, recipient, sender)
        } else {
            (Kind::Call, sender, recipient)
        };
        let response = call.received.as_ref().or(call.response.as_ref());
        Operation {
            site,
            kind,
            host,
            peer: Some(peer),
            request,
            access,
            is_work,
            writes: call.request.writes || !is_decoded,
            is_idle: delivery.served == Some(ResponseClass::Empty),
            webhook,
            at_ns: call.sent_ns,
            answered_ns: call.response.as_ref().map(|response| response.end_ns),
            // The thread that will read a push is not known.
            thread: if call.is_push { None } else { threads.sender(call) },
            responder: threads.responder(call),
            sent: vec![call.data.clone()],
            returned: response.map_or_default(|response| response.data.clone()),
            delivery,
        }
    }

    fn access(&mut self, call: &Call, store: &Arc<str>) -> Option<Arc<Access>> {
        if call.is_push {
            return None;
        }
        let decode = call.protocol?.access?;
        let key = (Arc::clone(store), Arc::clone(&call.request), call.request.change());
        let access = self
            .accesses
            .entry(key)
            .or_insert_with(|| decode(&call.request, Arc::clone(store)).into());
        Some(Arc::clone(access))
    }

    fn delivery(&mut self, call: &Call) -> Delivery {
        let store = call.protocol.filter(|protocol| protocol.is_store);
        Delivery {
            connection: number(&mut self.connections, call.connection),
            packet: call.packets.as_ref().map(|packets| *packets.start()),
            arrived_ns: call.arrived_ns,
            is_retry: call.is_retry(),
            is_one_way: !call.expects_response,
            is_uncommitted: call.is_uncommitted,
            store: store
                .map(|protocol| if protocol.has_statements { Store::Sql } else { Store::Other }),
            decode_cells: call.protocol.and_then(|protocol| protocol.cells),
            preamble: call.preamble.clone(),
            served: call.response.as_ref().map(|response| response.class.clone()),
            reply: call.received.as_ref().map(|response| Reply {
                at_ns: response.at_ns,
                class: response.class.clone(),
                kind: response.kind.clone(),
            }),
        }
    }
}

fn number<K: Ord>(numbers: &mut BTreeMap<K, usize>, key: K) -> usize {
    let next = numbers.len();
    *numbers.entry(key).or_insert(next)
}

/// The servers with names such as `worker-1` and `worker-2`. Clients are not interchangeable.
pub(super) fn replicas(hosts: &[HostFacts]) -> Vec<String> {
    let servers = || {
        hosts
            .iter()
            .filter(|host| !host.is_client && !is_inspector(&host.name))
            .map(|host| &host.name)
    };
    let numbered = || servers().filter(|name| name[site_role(name).len()..].starts_with('-'));
    let has_twin = |name: &&String| {
        numbered().any(|other| other != *name && site_role(other) == site_role(name))
    };
    numbered().filter(has_twin).cloned().collect()
}

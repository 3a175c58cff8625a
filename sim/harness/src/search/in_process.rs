//! Recognises clients that do the application's work themselves, as tests do that call it in their own process.
//!
//! Clients are never killed, and nothing sends them a request twice, so the faults that repeat or interrupt work
//! never meet it. A client's write to a stand-in or a store is taken for such work, unless it can be one of these:
//!
//! * **Preparation.** The client calls a server in a protocol that is decoded, and a server uses what it has written. At a
//!   stand-in, that server reads the same collection or gets a webhook. In a store, the client only adds data before its
//!   last call to a server, or removes some.
//! * **A job for a worker.** A server uses the same store, and the client commits to one table or queue only, or to
//!   the same tables in each transaction.
//! * **A workload for the store itself.** The client must succeed under faults, so it was written to retry.
//!
//! Only the traffic of a fault-free run is known, so the first two are guesses, and the report names them. The user's
//! word replaces them.

use std::collections::{BTreeMap, BTreeSet};

use holdover_wire::Change;

use super::blind_spots::BlindSpot;
use super::census::{Census, Moment};
use crate::stand_in::{StandIn, Write};
use crate::wire::{Exchange, Request, site_role};

/// A request in the census, at this index of its moments.
struct Sent<'a> {
    index: usize,
    from: &'a str,
    to: &'a str,
    exchange: &'a Exchange,
    request: Option<&'a Request>,
}

impl<'a> Sent<'a> {
    fn write(&self) -> Option<&'a Request> {
        self.request.filter(|request| request.writes && !request.is_setup)
    }

    /// The store to which it commits data, with the tables if that has any. One job takes several keys of a queue.
    fn commit(&self) -> Option<(&'a str, BTreeSet<&'a str>)> {
        let store = self.exchange.store.filter(|_| !self.exchange.is_uncommitted)?;
        let earlier = self.exchange.commits.iter().map(|request| &**request);
        let writes: Vec<_> = earlier.chain(self.write()).collect();
        if !store.has_statements {
            return (!writes.is_empty()).then(|| (self.to, BTreeSet::new()));
        }
        let targets = writes.into_iter().map(|request| &*request.target);
        let tables: BTreeSet<_> = targets.filter(|table| !table.is_empty()).collect();
        (!tables.is_empty()).then_some((self.to, tables))
    }
}

struct Traffic<'a> {
    census: &'a Census,
    stand_ins: &'a [StandIn],
    requests: Vec<Sent<'a>>,
    stores: BTreeSet<&'a str>,
}

/// What a client's writes to a host are taken for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Purpose {
    OwnWork,
    TestData,
}

pub(crate) fn blind_spots(census: &Census, stand_ins: &[StandIn]) -> Vec<BlindSpot> {
    let traffic = Traffic::of(census, stand_ins);
    let mut roles = BTreeMap::<_, BTreeSet<_>>::new();
    for client in census.clients.intersection(&census.programs) {
        for (host, purpose) in traffic.writes_of(client) {
            roles
                .entry((site_role(client), purpose))
                .or_default()
                .insert(site_role(host).to_owned());
        }
    }
    let spots = roles.into_iter().map(|((client, purpose), hosts)| {
        let client = client.into();
        let hosts = hosts.into_iter().collect();
        match purpose {
            Purpose::OwnWork => BlindSpot::InProcess { client, hosts },
            Purpose::TestData => BlindSpot::TestData { client, hosts },
        }
    });
    spots.collect()
}

impl<'a> Traffic<'a> {
    fn of(census: &'a Census, stand_ins: &'a [StandIn]) -> Self {
        let requests = census.moments.iter().enumerate().filter_map(|(index, moment)| {
            let Moment::Packet { from, to, .. } = moment else { return None };
            let request = census.label(moment).map(|label| &*label.request);
            let exchange = census.exchange(moment)?;
            census.is_request(index).then_some(Sent { index, from, to, exchange, request })
        });
        let requests: Vec<_> = requests.collect();
        let stores = requests.iter().filter(|sent| sent.exchange.store.is_some());
        Self { census, stand_ins, stores: stores.map(|sent| sent.to).collect(), requests }
    }

    fn is_stand_in(&self, host: &str) -> bool {
        self.stand_ins.iter().any(|stand_in| stand_in.name() == host)
    }

    /// Whether a host runs the user's code, and may be killed.
    fn is_server(&self, host: &str) -> bool {
        !self.census.clients.contains(host)
            && !self.is_stand_in(host)
            && !self.stores.contains(host)
    }

    /// A host with an unknown protocol may be a broker.
    fn calls_server(&self, host: &str) -> bool {
        let mut decoded = self.requests.iter().filter(|sent| sent.request.is_some());
        decoded.any(|sent| sent.from == host && self.is_server(sent.to))
    }

    /// A pooler in front of a database looks like a store itself, so any host but a client counts.
    fn is_used_by_server(&self, host: &str) -> bool {
        self.requests.iter().any(|sent| sent.to == host && !self.census.clients.contains(sent.from))
    }

    /// Whether a server reads the collection to which a client has written.
    fn is_read_by_server(&self, write: &Sent<'_>) -> bool {
        let collection = |sent: &Sent<'_>| sent.request.map(|request| request.target.clone());
        self.requests.iter().any(|read| {
            read.to == write.to
                && !self.census.clients.contains(read.from)
                && read.write().is_none()
                && collection(read) == collection(write)
        })
    }

    /// Whether a client's statements only add rows for its later calls to servers, or remove rows.
    fn only_prepares(&self, client: &str) -> bool {
        let own = || self.requests.iter().filter(|sent| sent.from == client);
        let calls = own().filter(|sent| sent.request.is_some() && self.is_server(sent.to));
        let last_call = calls.map(|sent| sent.index).max();
        let statements =
            own().filter(|sent| sent.exchange.store.is_some_and(|store| store.has_statements));
        statements.into_iter().all(|sent| match sent.write().map(Request::change) {
            Some(Change::Add | Change::Set) => {
                Some(sent.index) < last_call && !self.is_server_write(sent)
            }
            Some(Change::Read | Change::Delete | Change::Clear | Change::Unknown) | None => true,
        })
    }

    /// Whether a server updates rows with the same statement, so that the client runs the same code.
    fn is_server_write(&self, write: &Sent<'_>) -> bool {
        write.request.is_some_and(|request| request.change() == Change::Set)
            && self.requests.iter().any(|other| {
                !self.census.clients.contains(other.from) && other.request == write.request
            })
    }

    /// The stand-ins and stores at which a client may be doing the application's work.
    fn writes_of(&self, client: &str) -> BTreeMap<&'a str, Purpose> {
        let is_declared = match self.census.in_process.get(client) {
            Some(false) => return BTreeMap::new(),
            Some(true) => true,
            None => false,
        };
        let purpose = |seems_test_data: bool| {
            if seems_test_data && !is_declared { Purpose::TestData } else { Purpose::OwnWork }
        };
        let own = || self.requests.iter().filter(|sent| sent.from == client);
        let calls_server = self.calls_server(client);

        let mut hosts = BTreeMap::new();
        let changes = own().filter(|sent| self.is_stand_in(sent.to) && self.changes_stand_in(sent));
        for change in changes {
            let sends_webhooks = self.calls_server(change.to);
            let is_used = sends_webhooks || self.is_read_by_server(change);
            let found = purpose(calls_server && is_used);
            hosts.entry(change.to).and_modify(|own| *own = found.min(*own)).or_insert(found);
        }

        if is_declared || self.census.fallible.contains(client) {
            let commits: BTreeSet<_> = own().filter_map(Sent::commit).collect();
            let is_handed_over =
                if calls_server { self.only_prepares(client) } else { commits.len() == 1 };
            let writes =
                own().filter(|sent| sent.exchange.store.is_some() && sent.write().is_some());
            for store in writes.map(|sent| sent.to).collect::<BTreeSet<_>>() {
                hosts.insert(store, purpose(is_handed_over && self.is_used_by_server(store)));
            }
        }
        hosts
    }

    /// Whether the stand-in recorded an effect or an update before it answered. Many a `POST` only reads.
    fn changes_stand_in(&self, sent: &Sent<'_>) -> bool {
        let is_response = |moment: &Moment| matches!(moment, Moment::Packet { from, to, .. } if from == sent.to && to == sent.from);
        let is_change = |moment: &Moment| {
            let write = self.census.records.get(moment).and_then(|one| one.event.get::<Write>());
            moment.host() == sent.to && write.is_some_and(Write::is_watched)
        };
        let later = self.census.moments[sent.index..].iter();
        sent.write().is_some() && later.take_while(|moment| !is_response(moment)).any(is_change)
    }
}

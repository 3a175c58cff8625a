//! The occurrences of a fault-free run as the operations of a history, in the same order.

use std::collections::BTreeMap;

use bytes::Bytes;
use holdover_history::{Delivery, Host, HostKind, Kind, Operation};

use crate::rule::fields_of;
use crate::search::census::Census;
use crate::search::core_faults::site::Occurrence;
use crate::wire::site_role;

pub(super) fn of(all: &[Occurrence<'_>], census: &Census) -> Vec<Operation> {
    let mut sites = BTreeMap::new();
    let operations = all.iter().map(|occurrence| {
        let next = sites.len();
        operation(occurrence, *sites.entry(&occurrence.key).or_insert(next), census)
    });
    operations.collect()
}

fn operation(occurrence: &Occurrence<'_>, site: usize, census: &Census) -> Operation {
    let moment = occurrence.site.moment;
    let host = |name: &str| {
        let kind = if census.clients.contains(name) { HostKind::Client } else { HostKind::Server };
        Host { name: name.into(), role: site_role(name).into(), kind }
    };
    let sender = host(moment.host());
    let (host, peer, thread) = match moment.hosts().get(1).copied().map(host) {
        Some(recipient) if occurrence.is_push() => (recipient, Some(sender), None),
        peer => (sender, peer, census.threads.get(moment).copied()),
    };
    let kind = match occurrence.exchange {
        Some(_) if occurrence.is_push() => Kind::Push,
        Some(_) => Kind::Call,
        None if occurrence.site.is_event() => Kind::Event,
        None => Kind::Other,
    };
    let readable = occurrence.exchange.filter(|exchange| exchange.tls.is_none());
    let (sent, returned) = readable.map_or((&[][..], &[][..]), |exchange| {
        exchange.data.split_at(exchange.data.len() - exchange.response_nths.len())
    });
    let fields =
        census.records.get(moment).map(|record| Bytes::from(fields_of(record).to_string()));
    let last = occurrence.responses.last();
    Operation {
        site,
        kind,
        host,
        peer,
        request: occurrence.key.request().cloned(),
        access: None,
        is_work: occurrence.is_work(),
        writes: occurrence.writes(),
        is_idle: occurrence.is_idle(),
        webhook: occurrence.webhook,
        at_ns: occurrence.site.at_us * 1_000,
        answered_ns: last.map(|_| occurrence.end_us() * 1_000),
        thread,
        responder: last.and_then(|last| census.threads.get(&last.moment).copied()),
        sent: sent.iter().cloned().chain(fields).collect(),
        returned: returned.into(),
        delivery: Delivery::default(),
    }
}

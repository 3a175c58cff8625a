//! Labels for packets: the HTTP request, Redis command, SQL statement or MCP tool that they carry.
//!
//! Connections are decoded after the run, because a request's first packet may not identify it. The
//! protocol is recognised from the client's bytes, on any port.

mod anchor;
mod call;
mod decoder;
mod exchange;
mod http;
mod json_rpc;
mod lookup;
mod names;
pub(crate) mod postgres;
mod request;
mod resp;
mod response;
mod role;
mod site;
mod sql;
#[cfg(test)]
mod tests;
mod words;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use bytes::Bytes;

use crate::evidence::Secrets;
use crate::fault::{Fault, PlannedFault, Trigger};
use crate::world::{ArrivedPacket, SentPacket, Tapped, World};
pub(crate) use anchor::{Anchors, schedule};
pub(crate) use call::{Call, ConnectionId};
use decoder::Decoder;
pub(crate) use decoder::Protocol;
pub(crate) use exchange::{Exchange, TlsRecord};
pub(crate) use lookup::{KnownSites, Miss};
pub(crate) use names::Names;
pub(crate) use request::{Boundary, Request};
pub(crate) use response::ResponseClass;
pub use role::role_of;
pub(crate) use site::Site;
pub(crate) use words::{When, WrittenFault, WrittenSite};

/// The packets of a run, readable even while it hangs.
#[derive(Clone, Default)]
pub(crate) struct Capture {
    packets: Arc<Mutex<Vec<SentPacket>>>,
    arrivals: Arc<Mutex<Vec<ArrivedPacket>>>,
    secrets: Arc<Mutex<Secrets>>,
}

impl Capture {
    pub(crate) fn attach(&self, world: &mut World) {
        *self.secrets.lock().expect("the lock is never poisoned") = world.secrets();
        let packets = Arc::clone(&self.packets);
        world.tap(move |tapped| {
            if let Tapped::Packet(packet) = tapped {
                packets.lock().expect("the lock is never poisoned").push(packet.clone());
            }
        });
    }

    /// Like [`attach`](Self::attach), and also records what [`calls`](Self::calls) needs.
    pub(crate) fn attach_at_both_ends(&self, world: &mut World) {
        self.attach(world);
        let arrivals = Arc::clone(&self.arrivals);
        world.tap_arrivals(move |arrival| {
            arrivals.lock().expect("the lock is never poisoned").push(arrival.clone());
        });
    }

    pub(crate) fn labels(&self) -> Labels {
        Labels::of(&self.masked_packets())
    }

    fn masked_packets(&self) -> Vec<SentPacket> {
        let mut packets = self.packets.lock().expect("the lock is never poisoned").clone();
        self.mask(packets.iter_mut());
        packets
    }

    fn mask<'a>(&self, packets: impl Iterator<Item = &'a mut SentPacket>) {
        let requests = packets.filter(|packet| packet.is_from_client);
        self.secrets().mask_streams(requests.map(|packet| (packet.connection, &mut packet.data)));
    }

    /// The calls of the run, named as in `labels`.
    pub(crate) fn calls(&self, labels: &Labels) -> Vec<Call> {
        let mut arrivals = self.arrivals.lock().expect("the lock is never poisoned").clone();
        self.mask(arrivals.iter_mut().map(|arrival| &mut arrival.packet));
        let (mut calls, secrets) =
            (call::of(&self.masked_packets(), &arrivals, &labels.names), self.secrets());
        for call in &mut calls {
            for response in call.response.iter_mut().chain(&mut call.received) {
                response.kind = secrets.mask(&response.kind).into_owned();
            }
        }
        calls
    }

    pub(crate) fn secrets(&self) -> Secrets {
        self.secrets.lock().expect("the lock is never poisoned").clone()
    }

    /// Like [`labels`](Self::labels), for a report: also names the requests, and finds the packets at which
    /// anchored faults were injected.
    pub(crate) fn labels_for(&self, faults: &[PlannedFault]) -> Labels {
        let (mut labels, anchors) = (self.labels(), LazyCell::new(|| self.anchors()));
        let packet = |PlannedFault { trigger, .. }: &PlannedFault| {
            let (site, nth) = Site::of(trigger)?;
            Some((trigger.clone(), anchors.packet_number(&site, nth)?))
        };
        labels.anchored = faults.iter().filter_map(packet).collect();
        labels.names = Names::of(labels.decoded.values().map(|label| &*label.request));
        labels
    }

    pub(crate) fn anchors(&self) -> Anchors {
        Anchors::of(&self.packets.lock().expect("the lock is never poisoned"), &self.secrets())
    }
}

/// Numbers the packets of each link and direction, as `Trigger::BeforePacket` does.
fn numbered(packets: &[SentPacket]) -> impl Iterator<Item = (u64, &SentPacket)> {
    let mut counts = BTreeMap::new();
    packets.iter().map(move |packet| {
        let nth = counts.entry((&packet.from, &packet.to)).or_insert(0);
        *nth += 1;
        (*nth, packet)
    })
}

/// The role of one packet.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Label {
    /// For a response, the latest request on its connection.
    pub(crate) request: Arc<Request>,
    pub(crate) is_response: bool,
    /// Whether an earlier packet started this request or response.
    pub(crate) is_continuation: bool,
}

/// The sender, recipient and number of a packet.
pub(crate) type PacketId = (Arc<str>, Arc<str>, u64);

/// The labels of a run's packets.
#[derive(Clone, Default)]
pub(crate) struct Labels {
    decoded: BTreeMap<PacketId, Label>,
    from_clients: BTreeSet<PacketId>,
    /// Each exchange, by the first packet of its request.
    exchanges: BTreeMap<PacketId, Exchange>,
    /// The packet number of each trigger that names a site.
    anchored: BTreeMap<Trigger, u64>,
    names: Names,
}

impl Labels {
    fn of(packets: &[SentPacket]) -> Self {
        let mut connections = BTreeMap::<_, Vec<_>>::new();
        for (nth, packet) in numbered(packets) {
            if let Some(connection) = packet.connection {
                connections.entry(connection).or_default().push((nth, packet));
            }
        }
        let mut labels = Self::default();
        for packets in connections.values() {
            let protocol = labels.add_connection(packets);
            labels.add_exchanges(packets, protocol);
        }
        labels
    }

    fn add_exchanges(&mut self, packets: &[(u64, &SentPacket)], protocol: Option<Protocol>) {
        let Some((_, first)) = packets.iter().find(|(_, packet)| packet.is_from_client) else {
            return;
        };
        let labelled = packets
            .iter()
            .map(|(nth, packet)| (*nth, *packet, self.get(&packet.from, &packet.to, *nth)));
        for (nth, exchange) in exchange::of(&labelled.collect::<Vec<_>>(), protocol) {
            self.exchanges.insert((Arc::clone(&first.from), Arc::clone(&first.to), nth), exchange);
        }
    }

    /// Labels the packets of a connection, and returns its protocol.
    fn add_connection(&mut self, packets: &[(u64, &SentPacket)]) -> Option<Protocol> {
        let sent = packets.iter().filter(|(_, packet)| packet.is_from_client);
        self.from_clients.extend(
            sent.clone().map(|(nth, packet)| (packet.from.clone(), packet.to.clone(), *nth)),
        );
        let stream =
            Bytes::from(sent.map(|(_, packet)| &*packet.data).collect::<Vec<_>>().concat());
        let mut decoder = Decoder::default();
        let requests = decoder.decode(&stream);
        let decoded_bytes = requests.last().map_or(0, |(bytes, _)| bytes.end);
        let mut requests = requests.into_iter().peekable();
        let (mut offset, mut current) = (0, None);
        let bursts = packets
            .chunk_by(|(_, a), (_, b)| (a.at_ns, a.is_from_client) == (b.at_ns, b.is_from_client));
        for burst in bursts {
            let is_response = !burst[0].1.is_from_client;
            let mut is_continuation = false;
            if !is_response {
                if offset >= decoded_bytes {
                    // The connection has switched to TLS or another protocol.
                    break;
                }
                offset += burst.iter().map(|(_, packet)| packet.data.len()).sum::<usize>();
                let started =
                    std::iter::from_fn(|| requests.next_if(|(bytes, _)| bytes.start < offset));
                match Request::pipeline(started.map(|(_, request)| request).collect()) {
                    Some(request) => current = Some(Arc::new(request)),
                    None => is_continuation = true,
                }
            }
            let Some(request) = &current else { continue };
            for (nth, packet) in burst {
                let label = Label { request: Arc::clone(request), is_response, is_continuation };
                self.decoded
                    .insert((Arc::clone(&packet.from), Arc::clone(&packet.to), *nth), label);
                is_continuation = true;
            }
        }
        decoder.protocol
    }

    /// The exchange whose request starts with this packet.
    pub(crate) fn exchange(&self, from: &str, to: &str, nth: u64) -> Option<&Exchange> {
        self.exchanges.get(&(from.into(), to.into(), nth))
    }

    /// Whether the packet's sender opened its connection. This is known for any protocol.
    pub(crate) fn is_from_client(&self, from: &str, to: &str, nth: u64) -> bool {
        self.from_clients.contains(&(from.into(), to.into(), nth))
    }

    pub(crate) fn get(&self, from: &str, to: &str, nth: u64) -> Option<&Label> {
        self.decoded.get(&(from.into(), to.into(), nth))
    }

    /// The name of a request in reports.
    pub(crate) fn name<'a>(&'a self, request: &'a Request) -> &'a str {
        self.names.get(request)
    }

    /// The sender, recipient and number of the packet that triggers a fault.
    pub(crate) fn packet(&self, trigger: &Trigger) -> Option<(String, String, u64)> {
        if let Trigger::BeforePacket { from, to, nth } = trigger {
            return Some((from.clone(), to.clone(), *nth));
        }
        let (Site { from, to, .. }, _) = Site::of(trigger)?;
        Some((from, to, *self.anchored.get(trigger)?))
    }

    /// The position of a fault, such as ``before `UPDATE jobs` ``, if a labelled packet triggers it.
    pub(crate) fn position(&self, planned: &PlannedFault) -> Option<String> {
        let label =
            self.packet(&planned.trigger).and_then(|(from, to, nth)| self.get(&from, &to, nth));
        let Site { request: text, is_response, is_continuation, .. } = match &planned.trigger {
            Trigger::BeforePacket { from, to, .. } => Site::new(from, to, label?),
            trigger => Site::of(trigger)?.0,
        };
        let request = label.map(|label| &label.request).filter(|request| request.text == text);
        let text = request.map_or(&*text, |request| self.name(request));
        let hits_packet = planned.fault.as_proxy().is_some()
            || matches!(
                planned.fault,
                Fault::LoseRequest { .. } | Fault::LoseResponse { .. } | Fault::Late { .. }
            );
        Some(match (is_response, is_continuation) {
            (false, true) => format!("during `{text}`"),
            (true, true) => format!("during the response to `{text}`"),
            (false, false) if hits_packet => format!("at `{text}`"),
            (true, false) if hits_packet => format!("after `{text}`"),
            (false, false) => format!("before `{text}`"),
            (true, false) => format!("before the response to `{text}`"),
        })
    }

    /// Describes a fault and its trigger.
    pub(crate) fn describe(&self, planned: &PlannedFault) -> String {
        let PlannedFault { trigger, fault } = planned;
        match (self.position(planned), trigger, Site::of(trigger)) {
            (Some(position), Trigger::BeforePacket { from, to, nth }, _) => {
                format!("{fault} {position} (packet {nth} {from} -> {to})")
            }
            (Some(position), _, Some((Site { from, to, .. }, nth))) => {
                let (unit, nth) = self
                    .anchored
                    .get(trigger)
                    .map_or(("occurrence", nth), |packet| ("packet", *packet));
                format!("{fault} {position} ({unit} {nth} {from} -> {to})")
            }
            _ => format!("{trigger}: {fault}"),
        }
    }
}

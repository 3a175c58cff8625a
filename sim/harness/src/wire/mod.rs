//! A run's packets, seen through `holdover_wire`: labels and exchanges for the search, anchors for plans, and
//! calls for reports.
//!
//! Labels are assigned after the run, because a request's first packet may not identify it. The real bytes
//! are decoded, and only the labels are masked, so a secret changes neither the sites nor what rules compare.

mod anchor;
mod call;
mod exchange;
pub(crate) mod listed;
mod lookup;
mod role;
mod site;
#[cfg(test)]
mod tests;
mod threads;
mod words;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

pub(crate) use holdover_wire::{
    Boundary, Names, Request, RequestFault, ResponseClass, StoreError, http1, postgres,
};
use holdover_wire::{Segment, Side, Transcript, Vocabulary};

use crate::evidence::Secrets;
use crate::fault::{Fault, PlannedFault, Trigger};
use crate::world::{ArrivedPacket, SentPacket, Tapped, World};
pub(crate) use anchor::{Anchors, Counted, schedule, schedule_among};
use call::Decoded;
pub(crate) use call::{Call, ConnectionId};
pub(crate) use exchange::{Exchange, TlsRecord};
pub(crate) use lookup::{KnownSites, Miss};
pub use role::role_of;
pub(crate) use role::{ROW_READER, is_named, site_role};
pub(crate) use site::Site;
pub(crate) use threads::{PacketThreads, RunningThreads};
pub(crate) use words::{When, WrittenFault, WrittenSite};

/// The packets of a run, readable even while it hangs.
#[derive(Clone, Default)]
pub(crate) struct Capture {
    packets: Arc<Mutex<Vec<SentPacket>>>,
    /// Each arrival, after the number of packets that had been sent by then.
    arrivals: Arc<Mutex<Vec<(usize, ArrivedPacket)>>>,
    secrets: Arc<Mutex<Secrets>>,
    unlabelled: Arc<Mutex<Decoded>>,
}

fn is_captured(packet: &SentPacket) -> bool {
    !packet.from.starts_with(ROW_READER) && !packet.to.starts_with(ROW_READER)
}

impl Capture {
    pub(crate) fn attach(&self, world: &mut World) {
        *self.secrets.lock().expect("the lock is never poisoned") = world.secrets();
        let packets = Arc::clone(&self.packets);
        world.tap(move |tapped| {
            if let Tapped::Packet(packet) = tapped
                && is_captured(packet)
            {
                packets.lock().expect("the lock is never poisoned").push(packet.clone());
            }
        });
    }

    /// Like [`attach`](Self::attach), and also records what [`calls`](Self::calls) needs.
    pub(crate) fn attach_at_both_ends(&self, world: &mut World) {
        self.attach(world);
        let (packets, arrivals) = (Arc::clone(&self.packets), Arc::clone(&self.arrivals));
        world.tap_arrivals(move |arrival| {
            if !is_captured(&arrival.packet) {
                return;
            }
            let sent_count = packets.lock().expect("the lock is never poisoned").len();
            arrivals
                .lock()
                .expect("the lock is never poisoned")
                .push((sent_count, arrival.clone()));
        });
    }

    pub(crate) fn labels(&self) -> Labels {
        Labels::of(&self.packets(), self.secrets())
    }

    fn packets(&self) -> Vec<SentPacket> {
        self.packets.lock().expect("the lock is never poisoned").clone()
    }

    /// The calls of the run, named as in `labels`.
    pub(crate) fn calls(&self, labels: &Labels) -> Vec<Call> {
        self.selected_calls(labels, |_| true, None)
    }

    /// The calls of the run, with labels that no other traffic affects.
    pub(crate) fn unlabelled_calls(&self) -> Vec<Call> {
        self.selected_unlabelled_calls(|_| true)
    }

    /// The calls from or to one host, with labels that no other traffic affects. Only those are decoded.
    pub(crate) fn calls_of(&self, host: &str) -> Vec<Call> {
        self.selected_unlabelled_calls(|packet| *packet.from == *host || *packet.to == *host)
    }

    fn selected_unlabelled_calls(&self, is_wanted: impl Fn(&SentPacket) -> bool) -> Vec<Call> {
        // A codec's panic leaves the other connections intact.
        let mut decoded = self.unlabelled.lock().unwrap_or_else(PoisonError::into_inner);
        let labels = Labels { secrets: self.secrets(), ..Labels::default() };
        self.selected_calls(&labels, is_wanted, Some(&mut decoded))
    }

    /// Like [`calls_of`](Self::calls_of), with the operations that a host's requests show together.
    pub(crate) fn operations_of(&self, host: &str) -> Vec<Call> {
        let is_own = |packet: &SentPacket| *packet.from == *host || *packet.to == *host;
        let mut packets = self.packets();
        packets.retain(is_own);
        self.selected_calls(&Labels::of(&packets, self.secrets()), is_own, None)
    }

    fn selected_calls(
        &self,
        labels: &Labels,
        is_wanted: impl Fn(&SentPacket) -> bool,
        decoded: Option<&mut Decoded>,
    ) -> Vec<Call> {
        let arrivals = self.arrivals.lock().expect("the lock is never poisoned").clone();
        let mut calls = call::of(&self.packets(), &arrivals, labels, is_wanted, decoded);
        let secrets = self.secrets();
        for call in &mut calls {
            call.title = call.title.as_ref().map(|title| secrets.mask(title).into_owned());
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

fn masked(request: Request, secrets: &Secrets) -> Request {
    if secrets.is_empty() {
        return request;
    }
    request.masked(&|text| secrets.mask(text).into_owned())
}

fn sender(packet: &SentPacket) -> Side {
    if packet.is_from_client { Side::Client } else { Side::Server }
}

fn segment(packet: &SentPacket) -> Segment {
    Segment { from: sender(packet), at_ns: packet.at_ns, data: packet.data.clone() }
}

/// Decodes the numbered packets of one connection.
fn transcribe(packets: &[(u64, &SentPacket)]) -> Transcript {
    Transcript::of(packets.iter().map(|(_, packet)| segment(packet)).collect())
}

/// The role of one packet.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Label {
    /// For a response, the request that it answers.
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
    vocabulary: Vocabulary,
    secrets: Secrets,
}

impl Labels {
    fn of(packets: &[SentPacket], secrets: Secrets) -> Self {
        let mut connections = BTreeMap::<_, Vec<_>>::new();
        for (nth, packet) in numbered(packets) {
            if let Some(connection) = packet.connection {
                connections.entry(connection).or_default().push((nth, packet));
            }
        }
        let transcripts: Vec<_> = connections.values().map(|packets| transcribe(packets)).collect();
        let vocabulary = Vocabulary::learn(transcripts.iter().flat_map(Transcript::requests));
        let mut labels = Self { vocabulary, secrets, ..Self::default() };
        for (packets, mut transcript) in connections.values().zip(transcripts) {
            transcript.relabel(|request| labels.operation(request));
            labels.add_connection(packets, &transcript);
        }
        labels
    }

    /// A request with the labels that the whole run gives it.
    fn operation(&self, request: Request) -> Request {
        masked(self.vocabulary.operation(request), &self.secrets)
    }

    fn add_connection(&mut self, packets: &[(u64, &SentPacket)], transcript: &Transcript) {
        let id = |index: usize| {
            let (nth, packet) = packets[index];
            (Arc::clone(&packet.from), Arc::clone(&packet.to), nth)
        };
        self.from_clients
            .extend((0..packets.len()).filter(|index| packets[*index].1.is_from_client).map(id));
        for (position, turn) in transcript.turns.iter().enumerate() {
            self.exchanges
                .insert(id(turn.segments[0]), Exchange::new(transcript, position, packets));
            let Some(request) = &turn.request else { continue };
            let label = |is_response, is_continuation| Label {
                request: Arc::clone(request),
                is_response,
                is_continuation,
            };
            // A packet with parts of several turns has the label of the one that it starts, or else of the first.
            self.decoded.insert(id(turn.segments[0]), label(false, false));
            for index in &turn.segments[1..] {
                self.decoded.entry(id(*index)).or_insert_with(|| label(false, true));
            }
            for (place, index) in turn.response_segments.iter().enumerate() {
                let is_continuation = place > 0 && transcript.continues_burst(*index);
                self.decoded.entry(id(*index)).or_insert_with(|| label(true, is_continuation));
            }
        }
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
        let site = match &planned.trigger {
            Trigger::BeforePacket { from, to, .. } => Site::new(from, to, label?),
            trigger => Site::of(trigger)?.0,
        };
        let Site { is_response, is_continuation, .. } = site;
        // The label knows the whole request, whereas the site knew only the bytes up to its packet.
        let text = label.map_or_else(|| site.name(), |label| self.name(&label.request).to_owned());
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

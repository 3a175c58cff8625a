//! Copies of HTTP/1 requests that are still being handled, as a double click sends.
//!
//! The original is only observed. Its copy has a connection of its own, whose response is discarded.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::ops::Range;

use holdover_wire::http1::{Framer, Head, Piece};

use super::flow::{FIN, Flow, credit, data};
use crate::kernel::packet::{Packet, Signal};

/// Copies use the ports and serial numbers below those of the relays.
const FIRST_PORT: u16 = 16_384;
/// The retries that are sent for a user have the ports below those, so that an observer can tell them apart.
const FIRST_RETRY_PORT: u16 = FIRST_PORT / 2;
pub(in crate::world) const RETRY_PORTS: Range<u16> = FIRST_RETRY_PORT..FIRST_PORT;
const FIRST_SERIAL: u32 = u32::MAX / 2;

/// A client and its server.
type Link = (usize, usize);

/// A request as its client has sent it.
#[derive(Clone)]
pub(in crate::world) struct Original {
    link: Link,
    flow: Flow,
    bytes: Vec<u8>,
    /// The name by which the client addressed the server.
    pub(in crate::world) server_name: String,
    /// Whether it is sent again for the client's user, rather than by a proxy.
    pub(in crate::world) is_retry: bool,
}

impl Original {
    pub(in crate::world) fn recorded(link: Link, flow: Flow, bytes: &[u8]) -> Self {
        let server_name = Head::of_request(bytes).as_ref().map_or_default(server_name);
        Self { link, flow, bytes: bytes.into(), server_name, is_retry: false }
    }
}

fn server_name(head: &Head) -> String {
    head.header("host").and_then(|host| host.split(':').next()).unwrap_or_default().into()
}

#[derive(Default)]
pub(in crate::world) struct Copies {
    links: BTreeSet<Link>,
    /// Each connection of those links, with the request that its client is sending.
    observed: BTreeMap<Flow, (Framer, Option<Original>)>,
    /// The complete requests that await their response, oldest first.
    unanswered: Vec<Original>,
    /// The connection of each copy, with its unsent bytes. `None` once it is closed.
    opened: BTreeMap<Flow, Option<(Framer, Vec<u8>)>>,
}

impl Copies {
    pub(in crate::world) fn watch(&mut self, link: Link) {
        self.links.insert(link);
    }

    pub(super) fn owns(&self, flow: Flow) -> bool {
        self.opened.contains_key(&flow)
    }

    pub(in crate::world) fn has_open_copy(&self) -> bool {
        self.opened.values().any(Option::is_some)
    }

    /// Follows a packet from `from` to `to`. Returns whether it completes a request.
    pub(in crate::world) fn observe(&mut self, (from, to): Link, packet: &Packet) -> bool {
        let link = if packet.is_from_opener() { (from, to) } else { (to, from) };
        let Some((flow, segment)) = self.links.get(&link).and_then(|_| Flow::of(packet)) else {
            return false;
        };
        let ((framer, sending), mut rest) =
            (self.observed.entry(flow).or_default(), &**packet.data());
        if !segment.is_from_opener {
            while !rest.is_empty() {
                framer.read_response(&mut rest);
            }
            let is_answered = !framer.has_pending() && framer.responses.has_finished();
            if is_answered
                || matches!(segment.signal, Signal::Reset | Signal::Data { is_last: true, .. })
            {
                self.unanswered.retain(|request| request.flow != flow);
            }
            return false;
        }
        if !rest.is_empty() && framer.starts_only_request(rest) {
            *sending = Some(Original::recorded(link, flow, &[]));
        }
        let known_count = self.unanswered.len();
        while !rest.is_empty() {
            let before = rest;
            match (framer.read_request(&mut rest), &mut *sending) {
                (Piece::NotHttp, _) => *sending = None,
                (Piece::Head(head), Some(request)) => request.server_name = server_name(&head),
                _ => {}
            }
            if let Some(request) = sending {
                request.bytes.extend(&before[..before.len() - rest.len()]);
            }
            self.unanswered.extend(sending.take_if(|_| framer.requests.is_between_messages()));
        }
        self.unanswered.len() > known_count
    }

    /// The latest request of a link that awaits its response.
    pub(in crate::world) fn latest(&self, link: Link) -> Option<Original> {
        self.unanswered.iter().rfind(|request| request.link == link).cloned()
    }

    /// Starts a copy to the host with these addresses. Returns the packets that open and reset its connection.
    pub(in crate::world) fn open(
        &mut self,
        original: Original,
        addresses: &[IpAddr],
    ) -> [Packet; 2] {
        let Original { mut flow, bytes, is_retry, .. } = original;
        let count = u16::try_from(self.opened.len()).unwrap_or(0);
        let first_port = if is_retry { FIRST_RETRY_PORT } else { FIRST_PORT };
        flow.client.set_port(first_port + count % first_port);
        flow.serial = FIRST_SERIAL + u32::from(count);
        if let Some(address) = addresses.iter().find(|one| one.is_ipv4() == flow.server.is_ipv4()) {
            flow.server.set_ip(*address);
        }
        let (mut framer, mut rest) = (Framer::default(), &*bytes);
        while !rest.is_empty() {
            framer.read_request(&mut rest);
        }
        self.opened.insert(flow, Some((framer, bytes)));
        [Signal::Open, Signal::Reset].map(|signal| flow.to_server(signal))
    }

    /// The reaction to a server's packet, if that is on the connection of a copy.
    pub(in crate::world) fn answer(&mut self, packet: &Packet) -> Option<Vec<Packet>> {
        let (flow, segment) = Flow::of(packet)?;
        let (copy, mut signals) = (self.opened.get_mut(&flow)?, Vec::new());
        match (&segment.signal, &mut *copy) {
            (Signal::Accept, Some((_, request))) => {
                signals.push(Signal::Confirm);
                signals.extend(data(std::mem::take(request).into()));
            }
            (Signal::Data { bytes, is_last }, Some((framer, _))) => {
                let mut rest = &**bytes;
                while !rest.is_empty() {
                    framer.read_response(&mut rest);
                }
                signals.extend(credit(bytes.len()));
                if *is_last || (!framer.has_pending() && framer.responses.has_finished()) {
                    signals.push(FIN);
                    *copy = None;
                }
            }
            (Signal::Reset, _) => *copy = None,
            _ => {}
        }
        Some(signals.into_iter().map(|signal| flow.to_server(signal)).collect())
    }
}

//! Requests that a proxy keeps, and delivers even if their sender has given up meanwhile.
//!
//! A delayed packet is not enough for a late write. The sender's timeout closes the connection, the close arrives
//! together with the request, and a server such as hyper then never runs the handler. A hold therefore keeps the
//! request until it ends, and the sender's cancellation for a while longer.
//!
//! It works on a connection's segments, in any protocol, and keeps them in order. Later requests on the same
//! connection wait too.

use std::collections::BTreeMap;

use holdover_wire::http1::Head;

use super::copies::Original;
use super::flow::{FIN, Flow, data};
use crate::kernel::packet::{Packet, Signal};

/// The time that the server has for a held request, before it learns that the sender has given up.
pub(in crate::world) const HANDLING_NS: u64 = 5_000_000_000;

/// A client and its server.
type Link = (usize, usize);

/// The holds, by the id of their active fault.
#[derive(Default)]
pub(in crate::world) struct Holds(BTreeMap<u64, Hold>);

struct Hold {
    link: Link,
    flow: Flow,
    /// The client's segments before any cancellation. `None` once they are delivered.
    request: Option<Vec<Packet>>,
    /// The client's segments from its cancellation on.
    cancellation: Vec<Packet>,
    has_server_closed: bool,
}

/// The way in which a held request reaches its server.
pub(in crate::world) enum Release {
    SameConnection(Vec<Packet>),
    /// The server has closed the connection, which it took for idle.
    NewConnection(Original),
}

impl Holds {
    /// Whether a hold can start with this packet.
    pub(in crate::world) fn can_take(&self, packet: &Packet) -> bool {
        packet.is_from_opener() && Flow::of(packet).is_some_and(|(flow, _)| !self.contains(flow))
    }

    pub(super) fn contains(&self, flow: Flow) -> bool {
        self.0.values().any(|hold| hold.flow == flow)
    }

    /// Starts to hold the connection of a packet that has yet to [pass](Self::pass).
    pub(in crate::world) fn begin(&mut self, id: u64, link: Link, packet: &Packet) {
        let Some((flow, _)) = Flow::of(packet) else { return };
        let request = Some(Vec::new());
        let hold = Hold { link, flow, request, cancellation: Vec::new(), has_server_closed: false };
        self.0.insert(id, hold);
    }

    /// Returns the part of a packet that travels on now.
    pub(in crate::world) fn pass(&mut self, mut packet: Packet) -> Option<Packet> {
        if self.0.is_empty() {
            return Some(packet);
        }
        let Some((flow, segment)) = Flow::of(&packet) else { return Some(packet) };
        let Some(hold) = self.0.values_mut().find(|hold| hold.flow == flow) else {
            return Some(packet);
        };
        let is_reset = segment.signal == Signal::Reset;
        let is_close = matches!(segment.signal, Signal::Data { is_last: true, .. });
        if !segment.is_from_opener {
            hold.has_server_closed |= is_reset || is_close;
            return Some(packet);
        }
        if !hold.cancellation.is_empty() || is_reset || holdover_wire::cancels_stream(packet.data())
        {
            hold.cancellation.push(packet);
            return None;
        }
        if is_close {
            hold.cancellation.push(flow.to_server(FIN));
            packet = flow.to_server(data(packet.data().clone())?);
        }
        let Some(request) = &mut hold.request else { return Some(packet) };
        request.push(packet);
        None
    }

    /// Takes the request of a hold that has ended.
    pub(in crate::world) fn release(&mut self, id: u64) -> Option<(Link, Release)> {
        let hold = self.0.get_mut(&id)?;
        let packets = hold.request.take()?;
        if hold.has_server_closed {
            let bytes: Vec<u8> = packets.iter().flat_map(Packet::data).copied().collect();
            // Only an HTTP/1 request means the same on another connection.
            if Head::of_request(&bytes).is_some() {
                let request = Original::recorded(hold.link, hold.flow, &bytes);
                return Some((hold.link, Release::NewConnection(request)));
            }
        }
        Some((hold.link, Release::SameConnection(packets)))
    }

    /// Forgets a hold, and returns the segments that it has kept after the request.
    pub(in crate::world) fn finish(&mut self, id: u64) -> Option<(Link, Vec<Packet>)> {
        self.0.remove(&id).map(|hold| (hold.link, hold.cancellation))
    }
}

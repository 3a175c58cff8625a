//! Observations that only the harness uses. Like watchers, taps never change a run.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::kernel::file::DiskFiles;
use crate::kernel::packet::{Packet, Payload, Segment, Signal};
use crate::kernel::socket::Sockets;

/// An observation passed to [`World::tap`](super::World::tap).
#[doc(hidden)]
#[derive(Debug)]
pub enum Tapped {
    Packet(SentPacket),
    /// A host's tokio runtime parks. Only its earliest timer is visible, and only approximately.
    RuntimeWait {
        host: Arc<str>,
        timeout: Duration,
    },
    /// A thread blocks with a timeout.
    ThreadWait {
        host: Arc<str>,
        timeout: Duration,
        is_main: bool,
    },
}

/// A packet that counts for `Trigger::BeforePacket`.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct SentPacket {
    pub at_ns: u64,
    pub from: Arc<str>,
    pub to: Arc<str>,
    /// The client's address, the server's address and a serial number. `None` for a datagram.
    pub connection: Option<(SocketAddr, SocketAddr, u32)>,
    pub is_from_client: bool,
    pub data: Bytes,
}

impl SentPacket {
    pub(super) fn new(at_ns: u64, [from, to]: [&Arc<str>; 2], packet: &Packet) -> Self {
        let (connection, is_from_client) = match &packet.payload {
            Payload::Segment(segment) if segment.is_from_opener => {
                (Some((packet.source, packet.target, segment.connection)), true)
            }
            Payload::Segment(segment) => {
                (Some((packet.target, packet.source, segment.connection)), false)
            }
            _ => (None, false),
        };
        let (from, to, data) = (Arc::clone(from), Arc::clone(to), packet.data().clone());
        Self { at_ns, from, to, connection, is_from_client, data }
    }
}

/// The data or the end of a connection, as it reaches the kernel of another host.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct ArrivedPacket {
    /// Its time is that of the arrival. A proxy's packets have the sender on whose behalf it acts.
    pub packet: SentPacket,
    pub end: Option<StreamEnd>,
}

/// The way in which a peer ends a connection.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum StreamEnd {
    Closed,
    Reset,
}

type Tap = Box<dyn FnMut(&Tapped)>;
type ArrivalTap = Box<dyn FnMut(&ArrivedPacket)>;
type ReceptionTap = Box<dyn FnMut(&SentPacket)>;
type DiskTap = Box<dyn FnMut(&str, u64, &DiskFiles<'_>)>;

#[derive(Default)]
pub(super) struct Taps {
    pub(super) senders: Vec<Tap>,
    pub(super) arrivals: Vec<ArrivalTap>,
    pub(super) receptions: Vec<ReceptionTap>,
    pub(super) disks: Vec<DiskTap>,
}

impl Taps {
    pub(super) fn report(&mut self, observation: impl Fn() -> Tapped) {
        for tap in &mut self.senders {
            tap(&observation());
        }
    }

    /// Reports a packet that is about to reach these sockets, if a process can still read it.
    pub(super) fn report_reception(
        &mut self,
        at_ns: u64,
        hosts: [&Arc<str>; 2],
        packet: &Packet,
        sockets: &Sockets,
    ) {
        let Payload::Segment(segment) = &packet.payload else { return };
        let own = (packet.target, packet.source, segment.connection, !segment.is_from_opener);
        if packet.has_data() && sockets.receiving_connections().any(|open| open == own) {
            for tap in &mut self.receptions {
                tap(&SentPacket::new(at_ns, hosts, packet));
            }
        }
    }

    pub(super) fn report_arrival(&mut self, at_ns: u64, hosts: [&Arc<str>; 2], packet: &Packet) {
        for tap in &mut self.arrivals {
            let Payload::Segment(Segment { signal, .. }) = &packet.payload else { return };
            let end = match signal {
                Signal::Data { is_last, .. } => is_last.then_some(StreamEnd::Closed),
                Signal::Reset => Some(StreamEnd::Reset),
                _ => return,
            };
            tap(&ArrivedPacket { packet: SentPacket::new(at_ns, hosts, packet), end });
        }
    }
}

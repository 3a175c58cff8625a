//! A TCP connection as the infrastructure between its ends identifies it.

use std::net::SocketAddr;

use bytes::Bytes;

use crate::kernel::packet::{Packet, Payload, Segment, Signal};

/// The addresses and serial number of a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::world) struct Flow {
    pub(super) client: SocketAddr,
    pub(super) server: SocketAddr,
    pub(super) serial: u32,
}

impl Flow {
    pub(in crate::world) fn new(
        source: SocketAddr,
        target: SocketAddr,
        serial: u32,
        is_from_client: bool,
    ) -> Self {
        let (client, server) = if is_from_client { (source, target) } else { (target, source) };
        Self { client, server, serial }
    }

    /// The connection and segment of a packet, unless it is a datagram.
    pub(super) fn of(packet: &Packet) -> Option<(Self, &Segment)> {
        let Payload::Segment(segment) = &packet.payload else { return None };
        let Segment { connection, is_from_opener, .. } = *segment;
        Some((Self::new(packet.source, packet.target, connection, is_from_opener), segment))
    }

    pub(super) fn to_server(self, signal: Signal) -> Packet {
        let segment = Segment { connection: self.serial, is_from_opener: true, signal };
        Packet { source: self.client, target: self.server, payload: Payload::Segment(segment) }
    }

    pub(super) fn to_client(self, signal: Signal) -> Packet {
        let segment = Segment { connection: self.serial, is_from_opener: false, signal };
        Packet { source: self.server, target: self.client, payload: Payload::Segment(segment) }
    }
}

/// The end of one direction.
pub(super) const FIN: Signal = Signal::Data { bytes: Bytes::new(), is_last: true };

/// A segment with these bytes, unless there are none.
pub(super) fn data(bytes: Bytes) -> Option<Signal> {
    (!bytes.is_empty()).then_some(Signal::Data { bytes, is_last: false })
}

/// The window update for bytes that were discarded, so that their sender does not block.
pub(super) fn credit(length: usize) -> Option<Signal> {
    (length > 0).then(|| Signal::Read(u32::try_from(length).unwrap_or(u32::MAX)))
}

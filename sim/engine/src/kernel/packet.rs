//! The packets that machines exchange.

use std::net::SocketAddr;

use bytes::Bytes;

/// A packet from one socket to another, or to a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Packet {
    pub(crate) source: SocketAddr,
    pub(crate) target: SocketAddr,
    pub(crate) payload: Payload,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Payload {
    Datagram(Bytes),
    /// ICMP port unreachable: no socket receives datagrams at the target.
    Unreachable,
    Segment(Segment),
}

/// A TCP segment.
///
/// The network delivers a connection's segments in order and without loss, so there are no sequence
/// numbers or retransmissions. A segment that a real machine would retransmit arrives late instead.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Segment {
    /// A serial number that distinguishes successive connections between the same addresses.
    pub(crate) connection: u32,
    /// Whether the sender is the end that opened the connection.
    pub(crate) is_from_opener: bool,
    pub(crate) signal: Signal,
}

/// The content of a segment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Signal {
    /// A connection request (`SYN`).
    Open,
    /// The listener's response (`SYN` and `ACK`).
    Accept,
    /// The end of the handshake (`ACK`).
    Confirm,
    /// Data, and whether the stream ends with it (`FIN`).
    Data { bytes: Bytes, is_last: bool },
    /// A window update: the receiver has read this many more bytes.
    Read(u32),
    /// A reset (`RST`).
    Reset,
    /// No machine has the target address.
    NoRoute,
    /// A connection request has timed out.
    NoAnswer,
}

/// Header sizes, without options.
const IP_V4: usize = 20;
const IP_V6: usize = 40;
const UDP: usize = 8;
const TCP: usize = 20;

impl Packet {
    /// The application's data.
    pub(crate) fn data(&self) -> &Bytes {
        static NONE: Bytes = Bytes::new();
        match &self.payload {
            Payload::Datagram(bytes)
            | Payload::Segment(Segment { signal: Signal::Data { bytes, .. }, .. }) => bytes,
            Payload::Unreachable | Payload::Segment(_) => &NONE,
        }
    }

    /// Whether it carries application data. An empty datagram counts.
    pub(crate) fn has_data(&self) -> bool {
        matches!(self.payload, Payload::Datagram(_)) || !self.data().is_empty()
    }

    /// Whether it carries a stream's bytes or its end.
    pub(crate) fn is_stream_data(&self) -> bool {
        matches!(self.payload, Payload::Segment(Segment { signal: Signal::Data { .. }, .. }))
    }

    /// Whether it is a segment of the end that opened its connection.
    pub(crate) fn is_from_opener(&self) -> bool {
        matches!(self.payload, Payload::Segment(Segment { is_from_opener: true, .. }))
    }

    /// Moves the first `length` bytes of a data segment into a segment of their own.
    pub(crate) fn split_to(&mut self, length: usize) -> Option<Self> {
        let Payload::Segment(segment) = &mut self.payload else { return None };
        let Signal::Data { bytes, .. } = &mut segment.signal else { return None };
        let signal = Signal::Data { bytes: bytes.split_to(length), is_last: false };
        Some(Self { payload: Payload::Segment(Segment { signal, ..*segment }), ..*self })
    }

    /// Whether it results from an action of the process, rather than the kernel's response to a
    /// packet.
    pub(crate) fn is_from_process(&self) -> bool {
        match &self.payload {
            Payload::Datagram(_) => true,
            Payload::Unreachable => false,
            Payload::Segment(segment) => {
                matches!(segment.signal, Signal::Open | Signal::Data { .. } | Signal::Read(_))
            }
        }
    }

    /// Whether it is outside any connection, and so may be dropped.
    pub(crate) fn can_be_lost(&self) -> bool {
        !matches!(self.payload, Payload::Segment(_))
    }

    /// The size on the wire.
    pub(crate) fn size_bytes(&self) -> u32 {
        let address = if self.target.is_ipv4() { IP_V4 } else { IP_V6 };
        let head = if self.can_be_lost() { UDP } else { TCP };
        u32::try_from(address + head + self.data().len()).unwrap_or(u32::MAX)
    }

    /// A response with `signal` to this segment, as from a machine that does not know the
    /// connection. `None` if this is not a segment.
    pub(crate) fn refusal(&self, signal: Signal) -> Option<Self> {
        let Payload::Segment(segment) = &self.payload else { return None };
        let is_from_opener = !segment.is_from_opener;
        let segment = Segment { connection: segment.connection, is_from_opener, signal };
        Some(Self { source: self.target, target: self.source, payload: Payload::Segment(segment) })
    }

    /// The timeout that the sender receives if this is a connection request and gets no response.
    pub(crate) fn connect_timeout(&self) -> Option<Self> {
        let is_syn =
            matches!(&self.payload, Payload::Segment(Segment { signal: Signal::Open, .. }));
        if is_syn { self.refusal(Signal::NoAnswer) } else { None }
    }

    /// The resets that a middlebox would forge for this segment's connection: first for the
    /// receiver, then for the sender. `None` if this is not a segment.
    pub(crate) fn resets(&self) -> Option<(Self, Self)> {
        let to_sender = self.refusal(Signal::Reset)?;
        Some((to_sender.refusal(Signal::Reset)?, to_sender))
    }
}

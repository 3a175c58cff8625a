//! What travels between machines.

use std::net::SocketAddr;

use bytes::Bytes;

/// From one socket to another, or to many.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Packet {
    pub(crate) source: SocketAddr,
    pub(crate) target: SocketAddr,
    pub(crate) payload: Payload,
}

/// What is in a packet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Payload {
    Datagram(Bytes),
    /// Nobody takes datagrams where one was sent.
    Unreachable,
    Segment(Segment),
}

/// Part of a connection.
///
/// The network keeps the order of a connection and loses nothing of it, so there are no sequence numbers and
/// nothing is sent again: what a real machine would have sent again arrives late.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Segment {
    /// Which connection between the two sockets: there may have been others before it.
    pub(crate) connection: u32,
    /// Whether it was sent by who opened the connection.
    pub(crate) is_from_opener: bool,
    pub(crate) signal: Signal,
}

/// What one end of a connection tells the other.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Signal {
    /// A connection is asked for (`SYN`).
    Open,
    /// It is there (`SYN` and `ACK`).
    Accept,
    /// Whoever has asked knows it (`ACK`).
    Confirm,
    /// Data, and whether they are the last (`FIN`).
    Data { bytes: Bytes, is_last: bool },
    /// So many more bytes were read, and as many more can be sent (the window).
    Read(u32),
    /// There is no such connection (`RST`).
    Reset,
    /// There is no such machine.
    NoRoute,
    /// Nobody has answered for so long that it is given up.
    NoAnswer,
}

/// The headers of a packet, without options.
const IP_V4: usize = 20;
const IP_V6: usize = 40;
const UDP: usize = 8;
const TCP: usize = 20;

impl Packet {
    /// The data of the application in it.
    pub(crate) fn data(&self) -> &Bytes {
        static NONE: Bytes = Bytes::new();
        match &self.payload {
            Payload::Datagram(bytes)
            | Payload::Segment(Segment { signal: Signal::Data { bytes, .. }, .. }) => bytes,
            Payload::Unreachable | Payload::Segment(_) => &NONE,
        }
    }

    /// Whether it carries something that an application has written.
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

    /// Whether it follows from something that a process did, not just from what has arrived.
    pub(crate) fn is_from_process(&self) -> bool {
        match &self.payload {
            Payload::Datagram(_) => true,
            Payload::Unreachable => false,
            Payload::Segment(segment) => {
                matches!(segment.signal, Signal::Open | Signal::Data { .. } | Signal::Read(_))
            }
        }
    }

    /// Whether it belongs to no connection, so that it may be lost.
    pub(crate) fn can_be_lost(&self) -> bool {
        !matches!(self.payload, Payload::Segment(_))
    }

    /// How many bytes it takes on the wire.
    pub(crate) fn size_bytes(&self) -> u32 {
        let address = if self.target.is_ipv4() { IP_V4 } else { IP_V6 };
        let head = if self.can_be_lost() { UDP } else { TCP };
        u32::try_from(address + head + self.data().len()).unwrap_or(u32::MAX)
    }

    /// The answer of a machine that knows nothing of the connection of this segment; `None` if there is
    /// none.
    pub(crate) fn refusal(&self, signal: Signal) -> Option<Self> {
        let Payload::Segment(segment) = &self.payload else { return None };
        let is_from_opener = !segment.is_from_opener;
        let segment = Segment { connection: segment.connection, is_from_opener, signal };
        Some(Self { source: self.target, target: self.source, payload: Payload::Segment(segment) })
    }

    /// What ends the wait of who asks for a connection with this packet, if it gets no answer.
    pub(crate) fn given_up(&self) -> Option<Self> {
        let asks = matches!(&self.payload, Payload::Segment(Segment { signal: Signal::Open, .. }));
        if asks { self.refusal(Signal::NoAnswer) } else { None }
    }

    /// A reset of the connection that this segment belongs to, by somebody on the way: what each end gets,
    /// as if the other had sent it, the receiver's first. `None` if it belongs to none.
    pub(crate) fn resets(&self) -> Option<(Self, Self)> {
        let to_sender = self.refusal(Signal::Reset)?;
        Some((to_sender.refusal(Signal::Reset)?, to_sender))
    }
}

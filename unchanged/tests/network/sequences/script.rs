//! Random sequences of socket calls.

use proptest::prelude::*;
use socket2::{Domain, Type};

/// The numbers that select a protocol, an opening, and each call with its two operands.
/// They shrink well, and can be passed to another process.
pub(super) type Choices = (u8, u8, Vec<(u8, u8, u8)>);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Protocol {
    Tcp,
    Tcp6,
    Udp,
    UnixStream,
    UnixDatagram,
}

impl Protocol {
    const WEIGHTED: [Self; 6] =
        [Self::Tcp, Self::Tcp, Self::Tcp6, Self::Udp, Self::UnixStream, Self::UnixDatagram];

    pub(super) fn domain(self) -> Domain {
        match self {
            Self::Tcp | Self::Udp => Domain::IPV4,
            Self::Tcp6 => Domain::IPV6,
            Self::UnixStream | Self::UnixDatagram => Domain::UNIX,
        }
    }

    pub(super) fn kind(self) -> Type {
        if matches!(self, Self::Udp | Self::UnixDatagram) { Type::DGRAM } else { Type::STREAM }
    }

    pub(super) fn is_tcp(self) -> bool {
        matches!(self, Self::Tcp | Self::Tcp6)
    }

    pub(super) fn is_unix(self) -> bool {
        self.domain() == Domain::UNIX
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Call {
    /// The first operand selects the host, and the second `SO_REUSEADDR`.
    Socket,
    SocketPair,
    BindFree,
    /// Binds to the other socket's address.
    BindTaken,
    Listen,
    Connect,
    ConnectBlocking,
    Accept,
    Send,
    SendTo,
    Receive,
    Peek,
    ShutdownRead,
    ShutdownWrite,
    ShutdownBoth,
    LingerZero,
    Duplicate,
    Close,
    TakeError,
}

impl Call {
    #[rustfmt::skip]
    const WEIGHTED: [Self; 29] = [
        Self::TakeError, Self::Socket, Self::Socket, Self::SocketPair, Self::BindFree, Self::BindTaken,
        Self::Listen, Self::Listen, Self::Connect, Self::Connect, Self::Connect, Self::ConnectBlocking,
        Self::Accept, Self::Accept, Self::Send, Self::Send, Self::Send, Self::Send, Self::SendTo,
        Self::Receive, Self::Receive, Self::Peek, Self::ShutdownRead, Self::ShutdownWrite,
        Self::ShutdownBoth, Self::LingerZero, Self::Duplicate, Self::Close, Self::Close,
    ];
}

/// A call on one of the open sockets. `other` selects a second socket or a length.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    pub(super) call: Call,
    pub(super) socket: usize,
    pub(super) other: usize,
}

#[derive(Clone, Debug)]
pub(super) struct Script {
    pub(super) protocol: Protocol,
    pub(super) steps: Vec<Step>,
}

impl Script {
    pub(super) fn new((protocol, opening, calls): &Choices) -> Self {
        use Call::{Accept, BindFree, BindTaken, Connect, Listen, Send, ShutdownWrite, Socket};

        let protocol = Protocol::WEIGHTED[usize::from(*protocol)];
        // Random calls alone would seldom get as far as a connection.
        let bound = [(Socket, 0, 0), (Socket, 1, 0), (BindFree, 0, 0)];
        let connected = [&bound[..], &[(Listen, 0, 0), (Connect, 1, 0), (Accept, 0, 0)]].concat();
        let opening = match (opening, protocol.kind()) {
            (0, _) => bound.to_vec(),
            (1, _) => vec![(Socket, 0, 1), (Socket, 0, 1), (BindFree, 0, 0), (BindTaken, 1, 0)],
            (2 | 3, Type::STREAM) => connected,
            (_, Type::STREAM) => [&connected[..], &[(ShutdownWrite, 1, 0), (Send, 2, 3)]].concat(),
            _ => [&bound[..], &[(BindFree, 1, 0), (Connect, 1, 0)]].concat(),
        };
        let calls = calls.iter().map(|&(call, socket, other)| {
            (Call::WEIGHTED[usize::from(call)], socket.into(), other.into())
        });
        let steps = opening.into_iter().chain(calls);
        let steps = steps.map(|(call, socket, other)| Step { call, socket, other }).collect();
        Self { protocol, steps }
    }
}

pub(super) fn choices() -> impl Strategy<Value = Choices> {
    let below = |count: usize| 0..u8::try_from(count).unwrap();
    let calls = prop::collection::vec((below(Call::WEIGHTED.len()), 0..60_u8, 0..60_u8), 0..40);
    (below(Protocol::WEIGHTED.len()), 0..5_u8, calls)
}

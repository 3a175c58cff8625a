//! TCP connections.

mod edge;
mod listener;
mod timer;

use std::collections::VecDeque;
use std::io::{self, IoSlice, IoSliceMut};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use bytes::Bytes;
use libc::{
    EADDRNOTAVAIL, EAGAIN, EALREADY, EBADF, ECONNABORTED, ECONNREFUSED, ECONNRESET, EHOSTUNREACH,
    EINPROGRESS, EINVAL, EISCONN, ENOTCONN, EPIPE, ETIMEDOUT,
};

use self::edge::Edge;
pub(super) use self::listener::Listener;
use super::buffer::{fill, take};
use super::timeout::Timeouts;
use super::tls::TlsOutcome;
use super::{Capacity, Direction, Ends, Ready, Socket, SocketId, Sockets, State, error};
use crate::kernel::packet::{Packet, Payload, Segment, Signal};

/// The maximum segment size over the network, and over loopback.
const SEGMENT_BYTES: usize = 1_460;
const LOCAL_SEGMENT_BYTES: usize = 65_483;

/// One end of a connection.
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
#[derive(Debug)]
pub(super) struct Stream {
    connection: u32,
    is_opener: bool,
    phase: Phase,
    connect_result: ConnectResult,
    /// The data that has arrived but has not been read.
    received: VecDeque<Bytes>,
    /// The data that has been written but not sent.
    written: Vec<u8>,
    /// The number of written bytes that the peer has not reported as read.
    in_flight: usize,
    /// The number of bytes read since the last window update.
    unreported: usize,
    /// Whether the process has shut down each direction.
    reads_ended: bool,
    writes_ended: bool,
    /// Whether the `FIN` has been sent.
    end_was_sent: bool,
    peer_has_ended: bool,
    /// Whether the process has closed the socket.
    is_abandoned: bool,
    timeouts: Timeouts,
    /// Exists if this end has connected to a host that accepts TLS.
    edge: Option<Box<Edge>>,
}

/// The state of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    /// The `SYN` has been sent.
    Opening,
    /// This listener has responded to the `SYN`, and waits for the `ACK`.
    Granted(SocketId),
    Open,
    /// The connection was reset or has timed out.
    Over,
}

/// On Linux, the result of a `connect` is returned by the next `connect` on the same socket.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum ConnectResult {
    Pending,
    /// Success was returned, or the socket was accepted.
    Returned,
    /// The socket was shut down after it had failed, and cannot connect again.
    Discarded,
}

/// The directions that `shutdown` ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub enum Ended {
    /// `SHUT_RD`.
    Reads,
    /// `SHUT_WR`.
    Writes,
    /// `SHUT_RDWR`.
    Both,
}

impl Stream {
    fn new(connection: u32, is_opener: bool, phase: Phase) -> Self {
        Self {
            connection,
            is_opener,
            phase,
            connect_result: if is_opener {
                ConnectResult::Pending
            } else {
                ConnectResult::Returned
            },
            received: VecDeque::new(),
            written: Vec::new(),
            in_flight: 0,
            unreported: 0,
            reads_ended: false,
            writes_ended: false,
            end_was_sent: false,
            peer_has_ended: false,
            is_abandoned: false,
            timeouts: Timeouts::default(),
            edge: None,
        }
    }

    pub(super) fn is_open(&self) -> bool {
        self.phase == Phase::Open
    }

    /// Returns whether there was any unread data.
    pub(super) fn discard_unread(&mut self) -> bool {
        !std::mem::take(&mut self.received).is_empty()
    }

    /// Whether data from the peer is unread, as opposed to the closing alert of TLS.
    fn has_unread_data(&self) -> bool {
        !self.received.is_empty() && self.edge.as_ref().is_none_or(|edge| edge.unread_bytes > 0)
    }

    /// The peer's port as the process knows it, if the network may use another.
    pub(super) fn dialled_port(&self) -> Option<u16> {
        self.edge.as_ref().map(|edge| edge.dialled_port)
    }

    /// Queues the first `length` bytes of the buffers for the network.
    fn queue(&mut self, buffers: &[IoSlice<'_>], length: usize) {
        if self.written.is_empty() {
            // An exact capacity lets the buffer become `Bytes` without a copy.
            self.written.reserve_exact(length);
        }
        let mut left = length;
        for buffer in buffers {
            let piece = &buffer[..buffer.len().min(left)];
            self.written.extend_from_slice(piece);
            left -= piece.len();
        }
        self.in_flight += length;
        if let Some(edge) = &mut self.edge {
            edge.last_write_bytes = length;
        }
    }

    /// Whether both ends have sent their `FIN`. Linux then treats the socket as closed.
    fn has_ended(&self) -> bool {
        self.peer_has_ended && self.end_was_sent
    }

    pub(super) fn has_peer(&self) -> bool {
        self.is_open() && !self.has_ended()
    }

    /// Whether the connection keeps other sockets from its address. A closed one does not, because
    /// neither `TIME_WAIT` nor the timeout of `FIN_WAIT2` is simulated.
    pub(super) fn holds_address(&self) -> bool {
        !self.is_abandoned && !self.has_ended()
    }

    pub(super) fn ready(&self, capacity: &Capacity) -> Ready {
        let is_over = self.phase == Phase::Over;
        let has_room = self.is_open() && self.in_flight < capacity.stream_bytes;
        let reads_ended = self.peer_has_ended || self.reads_ended || is_over;
        Ready {
            is_readable: !self.received.is_empty() || reads_ended,
            is_writable: has_room || self.writes_ended || is_over,
            peer_has_ended: reads_ended,
            is_over: is_over || reads_ended && self.writes_ended,
            has_failed: false,
        }
    }
}

impl Sockets {
    /// A non-blocking `connect`. The attempt has ended once the socket is writable or has an error.
    pub(crate) fn connect(&mut self, id: SocketId, target: SocketAddr) -> io::Result<()> {
        let socket = self.get(id)?;
        let mut target = socket.admit_target(target)?;
        if target.ip().is_unspecified() {
            // As on Linux, the wildcard address means this machine.
            let is_v4 = target.is_ipv4();
            target.set_ip(if is_v4 {
                Ipv4Addr::LOCALHOST.into()
            } else {
                Ipv6Addr::LOCALHOST.into()
            });
        }
        match &socket.state {
            State::Datagrams(_) => return self.connect_datagrams(id, target),
            State::Unconnected => {}
            State::Stream(_) => return self.finish_connect(id),
            State::Listener(_) | State::Local(_) => return Err(error(EISCONN)),
        }
        let server = self.tls_servers.get(&target.ip()).cloned();
        let edge = server.map(|server| Box::new(Edge::new(server, target.port())));
        target.set_port(edge.as_ref().map_or(target.port(), |edge| edge.server_port()));
        let source = self.bind_towards(id, target)?;
        if let Some(earlier) = self.connections.get(&Ends::new(source, target)).copied() {
            if self.stream(earlier).is_some_and(|stream| stream.holds_address()) {
                return Err(error(EADDRNOTAVAIL));
            }
            self.supersede(earlier);
        }
        let connection = self.next_connection;
        self.next_connection = connection.wrapping_add(1);
        let socket = self.get(id)?;
        (socket.local, socket.peer, socket.error) = (Some(source), Some(target), None);
        socket.state =
            State::Stream(Stream { edge, ..Stream::new(connection, true, Phase::Opening) });
        self.connections.insert(Ends::new(source, target), id);
        self.signal(id, Signal::Open);
        self.arm_timer(id);
        Err(error(EINPROGRESS))
    }

    /// The result of an earlier `connect`. After a failure, the socket can connect again.
    pub(crate) fn finish_connect(&mut self, id: SocketId) -> io::Result<()> {
        let socket = self.get(id)?;
        if let State::Stream(stream) = &mut socket.state {
            match stream.connect_result {
                ConnectResult::Returned => return Err(error(EISCONN)),
                ConnectResult::Discarded => return Err(error(EINVAL)),
                ConnectResult::Pending if stream.phase == Phase::Opening => {
                    return Err(error(EALREADY));
                }
                ConnectResult::Pending if stream.has_peer() => {
                    stream.connect_result = ConnectResult::Returned;
                    return Ok(());
                }
                ConnectResult::Pending => self.make_unconnected(id),
            }
        }
        Err(self.take_error(id)?.unwrap_or_else(|| error(ECONNABORTED)))
    }

    /// Returns a socket to its state before `connect`.
    fn make_unconnected(&mut self, id: SocketId) {
        self.forget_ends(id);
        let Some(socket) = self.all.get_mut(id) else { return };
        (socket.state, socket.peer) = (State::Unconnected, None);
        self.restore_binding(id);
        self.notify(id, &[Direction::Read, Direction::Write]);
    }

    /// Makes way for a new connection between the same addresses.
    fn supersede(&mut self, id: SocketId) {
        if self.stream(id).is_some_and(|stream| stream.has_ended() && !stream.is_abandoned) {
            self.forget_ends(id);
        } else {
            self.fail(id, ECONNRESET);
        }
    }

    /// The connection of a socket, unless the socket has none or is gone.
    fn stream(&mut self, id: SocketId) -> Option<&mut Stream> {
        match &mut self.all.get_mut(id)?.state {
            State::Stream(stream) => Some(stream),
            _ => None,
        }
    }

    /// The number of unread bytes of a connection.
    pub(crate) fn received(&self, id: SocketId) -> usize {
        match self.all.get(id).map(|socket| &socket.state) {
            Some(State::Stream(stream)) => stream.received.iter().map(Bytes::len).sum(),
            _ => 0,
        }
    }

    /// `read`, `recv`. Returns 0 at the end of the stream.
    pub(crate) fn receive(
        &mut self,
        id: SocketId,
        buffers: &mut [IoSliceMut<'_>],
        peek: bool,
    ) -> io::Result<usize> {
        let capacity = self.capacity.stream_bytes;
        let socket = self.get(id)?;
        let State::Stream(stream) = &mut socket.state else {
            return Err(error(socket.error.take().unwrap_or(ENOTCONN)));
        };
        if buffers.iter().all(|buffer| buffer.is_empty()) {
            return Ok(0);
        }
        if stream.received.is_empty() {
            if stream.peer_has_ended {
                return Ok(0);
            }
            return match socket.error.take() {
                Some(code) => Err(error(code)),
                None if stream.phase == Phase::Over || stream.reads_ended => Ok(0),
                None => Err(error(EAGAIN)),
            };
        }
        let length = fill(buffers, stream.received.iter());
        if peek {
            return Ok(length);
        }
        take(&mut stream.received, length);
        stream.unreported += stream.edge.as_mut().map_or(length, |edge| edge.note_read(length));
        // Updates are rare enough to be cheap, and frequent enough not to stall the writer.
        if stream.is_open() && !stream.peer_has_ended && stream.unreported >= capacity.div_ceil(4) {
            let read_bytes =
                u32::try_from(std::mem::take(&mut stream.unreported)).unwrap_or(u32::MAX);
            self.signal(id, Signal::Read(read_bytes));
        }
        Ok(length)
    }

    /// `write`, `send`: accepts as much as fits in the window.
    pub(crate) fn send(&mut self, id: SocketId, buffers: &[IoSlice<'_>]) -> io::Result<usize> {
        let capacity = self.capacity.stream_bytes;
        let Self { now_ns, has_short_writes, .. } = *self;
        let socket = self.all.get_mut(id).ok_or_else(|| error(EBADF))?;
        if let Some(code) = socket.error.take() {
            return Err(error(code));
        }
        let State::Stream(stream) = &mut socket.state else { return Err(error(EPIPE)) };
        if stream.writes_ended || stream.phase == Phase::Over {
            return Err(error(EPIPE));
        }
        let wanted: usize = buffers.iter().map(|buffer| buffer.len()).sum();
        // Any free space is rounded up to a whole segment.
        let room = capacity.saturating_sub(stream.in_flight).next_multiple_of(SEGMENT_BYTES);
        if !stream.is_open() || room == 0 && wanted > 0 {
            return Err(error(EAGAIN));
        }
        let mut length = room.min(if has_short_writes { wanted.div_ceil(2) } else { wanted });
        let mut has_response = false;
        if let Some(edge) = &mut stream.edge
            && let Some(written) =
                edge.write(buffers, length, &mut stream.received, stream.peer_has_ended)
        {
            for outcome in written.outcomes {
                stream.writes_ended |= matches!(outcome, TlsOutcome::Ended(_));
                self.tls_outcomes.push((edge.server.host, outcome));
            }
            stream.queue(&[IoSlice::new(&written.plaintext)], written.plaintext.len());
            (length, has_response) = (written.accepted_bytes, !stream.received.is_empty());
        } else {
            stream.queue(buffers, length);
        }
        if stream.in_flight >= capacity {
            stream.timeouts.window_closed_since_ns.get_or_insert(now_ns);
            self.arm_timer(id);
        } else if length < wanted {
            // An edge-triggered caller takes a short write for a full buffer, and waits.
            self.notify(id, &[Direction::Write]);
        }
        if has_response {
            self.notify(id, &[Direction::Read]);
        }
        self.mark_unsent(id);
        Ok(length)
    }

    /// The peer and the length of a socket's latest write on the network, if TLS may have changed them.
    pub(crate) fn last_plain_write(&self, id: SocketId) -> Option<(SocketAddr, usize)> {
        let Socket { peer, state: State::Stream(stream), .. } = self.all.get(id)? else {
            return None;
        };
        peer.zip(stream.edge.as_ref().map(|edge| edge.last_write_bytes))
    }

    /// `shutdown`.
    pub(crate) fn end(&mut self, id: SocketId, ended: Ended) -> io::Result<()> {
        let socket = self.get(id)?;
        let stream = match &mut socket.state {
            State::Stream(stream) => stream,
            State::Unconnected => return Err(error(ENOTCONN)),
            State::Datagrams(_) => return self.end_datagrams(id, ended),
            State::Local(_) => return self.end_local(id, ended),
            State::Listener(_) => {
                if ended != Ended::Writes {
                    self.stop_listening(id);
                }
                return Ok(());
            }
        };
        if stream.phase == Phase::Opening {
            socket.error = Some(ECONNRESET);
            self.make_unconnected(id);
            return Ok(());
        }
        if stream.connect_result == ConnectResult::Pending {
            stream.connect_result =
                if stream.has_peer() { ConnectResult::Returned } else { ConnectResult::Discarded };
        }
        if !stream.has_peer() {
            return Err(error(ENOTCONN));
        }
        stream.reads_ended |= ended != Ended::Writes;
        stream.writes_ended |= ended != Ended::Reads;
        self.mark_unsent(id);
        self.notify(id, &[Direction::Read, Direction::Write]);
        Ok(())
    }

    /// `close` of a connection.
    pub(super) fn close_stream(&mut self, id: SocketId) {
        let Some(socket) = self.all.get_mut(id) else { return };
        let resets_on_close = socket.options.resets_on_close();
        let State::Stream(stream) = &mut socket.state else { return };
        stream.is_abandoned = true;
        if let Some(edge) = stream.edge.as_ref().filter(|edge| edge.is_unused()) {
            self.tls_outcomes.push((edge.server.host, TlsOutcome::Unused));
        }
        if !stream.is_open() {
            return self.remove(id);
        }
        // Unread data causes a reset (RFC 2525, 2.17), unless both directions have ended already.
        let has_ended = stream.peer_has_ended && stream.writes_ended;
        if (stream.has_unread_data() || resets_on_close) && !has_ended {
            self.send_written(id);
            self.signal(id, Signal::Reset);
            return self.remove(id);
        }
        stream.writes_ended = true;
        self.mark_unsent(id);
    }

    /// The open connections: local address, peer address, serial number, and whether this end is
    /// the opener.
    pub(crate) fn open_connections(
        &self,
    ) -> impl Iterator<Item = (SocketAddr, SocketAddr, u32, bool)> + '_ {
        self.connections_where(Stream::is_open)
    }

    /// The open connections on which a process can still receive data.
    pub(crate) fn receiving_connections(
        &self,
    ) -> impl Iterator<Item = (SocketAddr, SocketAddr, u32, bool)> + '_ {
        self.connections_where(|stream| {
            stream.is_open() && !stream.is_abandoned && !stream.peer_has_ended
        })
    }

    /// Whether any socket accepts TCP connections.
    pub(crate) fn listens(&self) -> bool {
        self.all.values().any(|socket| matches!(socket.state, State::Listener(_)))
    }

    fn connections_where(
        &self,
        is_wanted: fn(&Stream) -> bool,
    ) -> impl Iterator<Item = (SocketAddr, SocketAddr, u32, bool)> + '_ {
        self.connections.values().filter_map(move |id| match self.all.get(*id)? {
            Socket {
                local: Some(local), peer: Some(peer), state: State::Stream(stream), ..
            } if is_wanted(stream) => Some((*local, *peer, stream.connection, stream.is_opener)),
            _ => None,
        })
    }

    /// The number of connections that the process has open.
    pub(crate) fn connection_count(&self) -> usize {
        let is_owned = |socket: &&Socket| match &socket.state {
            State::Stream(stream) => stream.is_open() && !stream.is_abandoned,
            State::Local(local) => local.is_connected_stream(),
            _ => false,
        };
        self.all.values().filter(is_owned).count()
    }

    /// Queues a socket whose data or `FIN` leaves with the next outgoing packets.
    fn mark_unsent(&mut self, id: SocketId) {
        if !self.unsent.contains(&id) {
            self.unsent.push(id);
        }
    }

    /// Turns the written data into segments.
    pub(super) fn send_written(&mut self, id: SocketId) {
        let Some(socket) = self.all.get_mut(id) else { return };
        let Some(target) = socket.peer else { return };
        let State::Stream(stream) = &mut socket.state else { return };
        if !stream.is_open() {
            return;
        }
        let at_most = if self.addresses.contains(&target.ip()) || target.ip().is_loopback() {
            LOCAL_SEGMENT_BYTES
        } else {
            SEGMENT_BYTES
        };
        let ends = stream.writes_ended && !stream.end_was_sent;
        // The `FIN` travels with the last data, if there is any.
        let has_data = !stream.written.is_empty();
        let mut written = Bytes::from(std::mem::take(&mut stream.written));
        stream.end_was_sent |= ends;
        let is_done = stream.is_abandoned && stream.has_ended();
        while !written.is_empty() {
            let bytes = written.split_to(written.len().min(at_most));
            let is_last = ends && written.is_empty();
            self.signal(id, Signal::Data { bytes, is_last });
        }
        if ends && !has_data {
            self.signal(id, Signal::Data { bytes: Bytes::new(), is_last: true });
        }
        if is_done {
            self.remove(id);
        }
    }

    /// Sends a segment on a socket's connection.
    fn signal(&mut self, id: SocketId, signal: Signal) {
        let Some(socket) = self.all.get_mut(id) else { return };
        let (Some(source), Some(target), State::Stream(stream)) =
            (socket.local, socket.peer, &mut socket.state)
        else {
            return;
        };
        stream.timeouts.note_activity(self.now_ns);
        let Stream { connection, is_opener: is_from_opener, .. } = *stream;
        let payload = Payload::Segment(Segment { connection, is_from_opener, signal });
        self.outgoing.push(Packet { source, target, payload });
    }

    pub(super) fn deliver_segment(&mut self, packet: Packet) {
        let Payload::Segment(segment) = &packet.payload else { return };
        let known = self.connections.get(&Ends::new(packet.target, packet.source)).copied();
        let known = known.and_then(|id| {
            let stream = self.stream(id)?;
            let is_same = stream.connection == segment.connection
                && stream.is_opener != segment.is_from_opener;
            Some((id, is_same))
        });
        match (known, &segment.signal) {
            (Some((id, true)), _) => self.receive_segment(id, packet),
            (Some((id, false)), Signal::Open) => {
                // The opener has forgotten the earlier connection between these addresses.
                self.supersede(id);
                self.grant(packet);
            }
            (None, Signal::Open) => self.grant(packet),
            (_, Signal::Reset | Signal::NoRoute | Signal::NoAnswer) => {}
            _ => self.outgoing.extend(packet.refusal(Signal::Reset)),
        }
    }

    /// Handles a segment of an existing connection.
    fn receive_segment(&mut self, id: SocketId, packet: Packet) {
        let Some(Socket { state: State::Stream(stream), .. }) = self.all.get_mut(id) else {
            return;
        };
        let refuses_data = stream.is_abandoned || stream.reads_ended && stream.writes_ended;
        if stream.is_open() && refuses_data && packet.has_data() {
            self.outgoing.extend(packet.refusal(Signal::Reset));
            return self.fail(id, ECONNRESET);
        }
        let Payload::Segment(Segment { signal, .. }) = packet.payload else { return };
        stream.timeouts.note_activity(self.now_ns);
        match (stream.phase, signal) {
            (Phase::Opening, Signal::Accept) => {
                stream.phase = Phase::Open;
                self.signal(id, Signal::Confirm);
                self.arm_timer(id);
                self.notify(id, &[Direction::Write]);
            }
            (Phase::Granted(listener), Signal::Confirm) => {
                stream.phase = Phase::Open;
                self.arm_timer(id);
                self.finish_handshake(listener, id);
            }
            (Phase::Open, Signal::Data { mut bytes, is_last }) => {
                if let Some(edge) = &mut stream.edge {
                    bytes = edge.deliver(bytes, is_last);
                }
                if !bytes.is_empty() {
                    stream.received.push_back(bytes);
                }
                stream.peer_has_ended |= is_last;
                if stream.is_abandoned && stream.has_ended() {
                    return self.remove(id);
                }
                self.notify(id, &[Direction::Read]);
            }
            (Phase::Open, Signal::Read(bytes)) => {
                stream.in_flight = stream.in_flight.saturating_sub(bytes as usize);
                let is_closed = stream.in_flight >= self.capacity.stream_bytes;
                stream.timeouts.window_closed_since_ns = is_closed.then_some(self.now_ns);
                self.arm_timer(id);
                self.notify(id, &[Direction::Write]);
            }
            (Phase::Opening, Signal::Reset) => self.fail(id, ECONNREFUSED),
            (_, Signal::NoRoute) => self.fail(id, EHOSTUNREACH),
            (Phase::Opening, Signal::NoAnswer) => self.fail(id, ETIMEDOUT),
            (_, Signal::Reset) if stream.peer_has_ended => self.fail(id, EPIPE),
            (_, Signal::Reset) => self.fail(id, ECONNRESET),
            // A duplicate, or a segment that crossed with a close.
            _ => {}
        }
    }

    /// Aborts a connection with the error `code`.
    fn fail(&mut self, id: SocketId, code: i32) {
        let Some(socket) = self.all.get_mut(id) else { return };
        let State::Stream(stream) = &mut socket.state else { return };
        if let Phase::Granted(listener) = stream.phase {
            self.remove(id);
            return self.abort_handshake(listener, id);
        }
        if stream.is_abandoned {
            return self.remove(id);
        }
        stream.phase = Phase::Over;
        stream.written.clear();
        socket.error = Some(code);
        self.forget_ends(id);
        self.notify(id, &[Direction::Read, Direction::Write]);
    }
}

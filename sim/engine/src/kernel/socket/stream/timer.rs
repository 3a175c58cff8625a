//! Scheduling and firing the [timeouts](super::super::timeout) of connections.

use libc::ETIMEDOUT;

use super::{Phase, Stream};
use crate::kernel::packet::{Packet, Payload, Segment, Signal};
use crate::kernel::socket::timeout::Expiry;
use crate::kernel::socket::{Ends, Socket, SocketId, Sockets, State};

impl Sockets {
    /// Requests a timer if the connection's next deadline precedes the scheduled one.
    pub(in crate::kernel::socket) fn arm_timer(&mut self, id: SocketId) {
        let Some(Socket { state: State::Stream(stream), options, .. }) = self.all.get_mut(id)
        else {
            return;
        };
        let deadline_ns = match stream.phase {
            Phase::Opening => stream.timeouts.connect_deadline_ns(options),
            Phase::Open if !stream.is_finished() => {
                stream.timeouts.deadline_ns(options, stream.is_abandoned, self.now_ns)
            }
            _ => None,
        };
        if let Some(at_ns) = deadline_ns.map(|at_ns| at_ns.max(self.now_ns))
            && stream.timeouts.scheduled_ns.is_none_or(|scheduled_ns| at_ns < scheduled_ns)
        {
            stream.timeouts.scheduled_ns = Some(at_ns);
            self.requested_timers.push((at_ns, id));
        }
    }

    /// The next timer for the world to schedule.
    pub(crate) fn next_timer(&mut self) -> Option<(u64, SocketId)> {
        self.requested_timers.pop()
    }

    /// An empty segment from the socket to its peer, if its timer is due.
    pub(crate) fn due_probe(&self, id: SocketId) -> Option<Packet> {
        let socket = self.all.get(id)?;
        let State::Stream(stream) = &socket.state else { return None };
        stream.timeouts.scheduled_ns.filter(|at_ns| *at_ns <= self.now_ns)?;
        let Stream { connection, is_opener: is_from_opener, .. } = *stream;
        let payload =
            Payload::Segment(Segment { connection, is_from_opener, signal: Signal::Read(0) });
        Some(Packet { source: socket.local?, target: socket.peer?, payload })
    }

    /// Fires a due timer. `is_reachable` says whether the peer's kernel would respond now.
    pub(crate) fn fire_timer(&mut self, id: SocketId, is_reachable: bool) -> Expiry {
        let Some(Socket { state: State::Stream(stream), options, .. }) = self.all.get_mut(id)
        else {
            return Expiry::Wait;
        };
        stream.timeouts.scheduled_ns = None;
        let expiry = match stream.phase {
            Phase::Opening => match stream.timeouts.connect_deadline_ns(options) {
                Some(at_ns) if at_ns <= self.now_ns => Expiry::Abort,
                _ => Expiry::Wait,
            },
            Phase::Open if !stream.is_finished() => {
                stream.timeouts.expire(options, stream.is_abandoned, is_reachable, self.now_ns)
            }
            _ => Expiry::Wait,
        };
        if expiry == Expiry::Abort {
            self.fail(id, ETIMEDOUT);
        }
        self.arm_timer(id);
        expiry
    }

    /// Records whether a segment that this machine sent was acknowledged.
    pub(crate) fn note_acknowledgement(&mut self, sent: &Packet, is_acknowledged: bool) {
        let Some(id) = self.sender_of(sent) else { return };
        let now_ns = self.now_ns;
        let Some(stream) = self.stream(id) else { return };
        let since_ns = &mut stream.timeouts.unacknowledged_since_ns;
        if since_ns.is_some() == is_acknowledged {
            *since_ns = (!is_acknowledged).then_some(now_ns);
            stream.timeouts.note_activity(now_ns);
            self.arm_timer(id);
        }
    }

    /// The scheduled deadline of the socket at the sending end of a segment's connection.
    pub(crate) fn timer_of_sender(&self, sent: &Packet) -> Option<u64> {
        let State::Stream(stream) = &self.all.get(self.sender_of(sent)?)?.state else {
            return None;
        };
        stream.timeouts.scheduled_ns
    }

    /// The socket at the sending end of a segment's connection, if it still exists.
    pub(crate) fn sender_of(&self, sent: &Packet) -> Option<SocketId> {
        let id = *self.connections.get(&Ends::new(sent.source, sent.target))?;
        match (&self.all.get(id)?.state, &sent.payload) {
            (State::Stream(stream), Payload::Segment(segment))
                if stream.connection == segment.connection =>
            {
                Some(id)
            }
            _ => None,
        }
    }
}

impl Stream {
    /// Whether both directions have ended, with nothing left to retransmit.
    fn is_finished(&self) -> bool {
        self.has_ended() && self.timeouts.unacknowledged_since_ns.is_none()
    }
}

//! Calls: each request with the times at which it was sent, arrived and was answered.
//!
//! Verdicts and reports read them. They follow both ends of a connection, because a fault can make the server
//! answer one thing and the client receive another.

mod script;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use holdover_wire::{
    Answer, Fingerprint, Protocol, Request, ResponseClass, Side, Transcriber, Transcript, Turn,
    postgres,
};

use super::{Labels, numbered, segment, sender};
use crate::world::{ArrivedPacket, SentPacket, StreamEnd};

/// The client's address, the server's address and a serial number.
pub(crate) type ConnectionId = (SocketAddr, SocketAddr, u32);

#[derive(Clone, Debug)]
pub(crate) struct Call {
    /// The sender. For a push, such as a delivery, it is the end that accepted the connection.
    pub(crate) client: Arc<str>,
    pub(crate) server: Arc<str>,
    pub(crate) connection: ConnectionId,
    /// `None` if the traffic is not decoded.
    pub(crate) protocol: Option<&'static Protocol>,
    pub(crate) request: Arc<Request>,
    /// The [name](super::Names) of the request.
    pub(crate) name: String,
    /// The opening comment of a Redis script.
    pub(crate) title: Option<String>,
    /// The request as it was sent. It contains values, so it is searched and compared, but never shown.
    pub(crate) data: Bytes,
    /// See [`Delivery::preamble`](holdover_history::Delivery::preamble).
    pub(crate) preamble: Vec<Bytes>,
    /// The numbers of the request's packets. `None` for a copy that a proxy has sent.
    pub(crate) packets: Option<RangeInclusive<u64>>,
    pub(crate) sent_ns: u64,
    pub(crate) arrived_ns: Option<u64>,
    pub(crate) expects_response: bool,
    pub(crate) is_push: bool,
    /// Whether its effect waits for a later commit.
    pub(crate) is_uncommitted: bool,
    /// The response that the server sent.
    pub(crate) response: Option<Response>,
    /// The response that reached the client's machine.
    pub(crate) received: Option<Response>,
    /// The end of the connection, if that reached the client's machine in place of a response.
    pub(crate) end: Option<(u64, StreamEnd)>,
}

#[derive(Clone, Debug)]
pub(crate) struct Response {
    /// The time at which its outcome was known.
    pub(crate) at_ns: u64,
    /// The time of its last packet.
    pub(crate) end_ns: u64,
    /// Its packets. Like a request's data, they are never shown.
    pub(crate) data: Vec<Bytes>,
    /// Such as `UPDATE 0`, `nil` or `409`.
    pub(crate) kind: String,
    pub(crate) class: ResponseClass,
    pub(crate) content: Fingerprint,
    /// The numbers of its packets, at the server's end.
    pub(crate) packets: RangeInclusive<u64>,
}

impl Call {
    /// Whether holdover has sent it again, for a client that saw it fail.
    pub(crate) fn is_retry(&self) -> bool {
        self.packets.is_none()
            && crate::world::RecordedRequest::is_source_of_retry(self.connection.0)
    }

    /// The text of an SQL statement, without its values. A name in it may be a secret.
    pub(crate) fn statement(&self) -> Option<&str> {
        let is_sql = self.protocol?.has_statements && !self.request.is_setup;
        Some(&*self.request.shape).filter(|shape| is_sql && !shape.is_empty())
    }

    /// Whether it is the message that starts a PostgreSQL session.
    pub(crate) fn starts_session(&self) -> bool {
        self.protocol == Some(&postgres::PROTOCOL) && postgres::is_startup(&self.data)
    }

    /// Whether it is a blocking read, such as `BLPOP`.
    pub(crate) fn waits_for_data(&self) -> bool {
        self.request.blocks
    }

    /// Whether the server only stores data.
    pub(crate) fn is_to_database(&self) -> bool {
        self.protocol.is_some_and(|protocol| protocol.is_store)
    }
}

/// The packets of one connection.
#[derive(Default)]
struct Traffic<'a> {
    /// Those that each side has sent, with their numbers, and received, in the order in which it saw them.
    seen: [Vec<(u64, &'a SentPacket)>; 2],
    /// Whether a reset has reached each side, which then discards the rest of a message.
    is_reset: [bool; 2],
    /// The first end that reached the client.
    end: Option<(u64, StreamEnd)>,
}

/// The calls of each connection, from an earlier time in a run and with the same labels. A run that looks ahead asks
/// for its calls dozens of times, and most connections have ended by then.
#[derive(Default)]
pub(super) struct Decoded(BTreeMap<ConnectionId, DecodedConnection>);

#[derive(Default)]
struct DecodedConnection {
    /// What each side had seen.
    sides: [Transcriber; 2],
    end: Option<(u64, StreamEnd)>,
    calls: Vec<Call>,
}

impl Decoded {
    fn calls(&mut self, id: ConnectionId, traffic: &Traffic<'_>, labels: &Labels) -> Vec<Call> {
        // After a codec's panic, nothing of its connection is kept.
        let connection = self.0.remove(&id).unwrap_or_default().updated(id, traffic, labels);
        self.0.entry(id).or_insert(connection).calls.clone()
    }
}

impl DecodedConnection {
    fn updated(mut self, id: ConnectionId, traffic: &Traffic<'_>, labels: &Labels) -> Self {
        let mut has_changed = self.end != traffic.end;
        for (side, packets) in self.sides.iter_mut().zip(&traffic.seen) {
            for (_, packet) in &packets[side.segments().len()..] {
                side.push(segment(packet));
                has_changed = true;
            }
        }
        if has_changed {
            let transcripts = self
                .sides
                .each_ref()
                .map(|side| side.transcript(|request| labels.operation(request)));
            self.calls = traffic.calls(id, &transcripts, labels);
            self.end = traffic.end;
        }
        self
    }
}

/// The calls of a run, in the order in which they were sent. Each arrival follows a number of sent packets.
pub(super) fn of(
    sent: &[SentPacket],
    arrived: &[(usize, ArrivedPacket)],
    labels: &Labels,
    is_wanted: impl Fn(&SentPacket) -> bool,
    mut decoded: Option<&mut Decoded>,
) -> Vec<Call> {
    let arrivals = arrived.iter().map(|(sent_count, ArrivedPacket { packet, end })| {
        (*sent_count, peer(sender(packet)), (0, packet), *end)
    });
    let departures = numbered(sent)
        .enumerate()
        .map(|(index, (nth, packet))| (index, sender(packet), (nth, packet), None));
    let mut sightings: Vec<_> = arrivals.chain(departures).collect();
    sightings.sort_by_key(|(sent_count, ..)| *sent_count);
    let mut connections = BTreeMap::<_, Traffic<'_>>::new();
    for (_, observer, (nth, packet), end) in sightings {
        let Some(connection) = packet.connection.filter(|_| is_wanted(packet)) else { continue };
        let traffic = connections.entry(connection).or_default();
        let is_discarded = traffic.is_reset[observer] && observer != sender(packet);
        if !packet.data.is_empty() && !is_discarded {
            traffic.seen[observer].push((nth, packet));
        }
        traffic.is_reset[observer] |= end == Some(StreamEnd::Reset);
        if observer == Side::Client {
            traffic.end = traffic.end.or(end.map(|end| (packet.at_ns, end)));
        }
    }
    let calls = connections.iter().flat_map(|(id, traffic)| match &mut decoded {
        Some(decoded) => decoded.calls(*id, traffic, labels),
        None => DecodedConnection::default().updated(*id, traffic, labels).calls,
    });
    let mut calls: Vec<_> = calls.collect();
    calls.sort_by_key(|call| (call.sent_ns, call.packets.as_ref().map(|packets| *packets.start())));
    join_relayed(&mut calls);
    script::add_titles(&mut calls);
    calls
}

impl Traffic<'_> {
    fn calls(
        &self,
        connection: ConnectionId,
        transcripts: &[Transcript; 2],
        labels: &Labels,
    ) -> Vec<Call> {
        // Only the server sees a connection that a proxy has opened.
        let is_relayed = self.seen[Side::Client].is_empty();
        let mut calls = Vec::new();
        for from in [Side::Client, Side::Server] {
            let observer = if is_relayed { Side::Server } else { from };
            let (own, packets) = (&transcripts[observer], &self.seen[observer]);
            for turn in joined(own.turns.iter().filter(|turn| turn.from == from)) {
                let response_at = |side: Side| {
                    let Answer { response, at_ns, end_ns, segments } =
                        transcripts[side].answer(&turn)?;
                    let packets =
                        self.seen[side][*segments.start()].0..=self.seen[side][*segments.end()].0;
                    let own = self.seen[side][segments].iter().map(|(_, packet)| packet);
                    let own: Vec<_> = own.filter(|packet| sender(packet) != from).collect();
                    Some(Response {
                        at_ns,
                        end_ns,
                        data: own.iter().map(|packet| packet.data.clone()).collect(),
                        kind: response.kind,
                        class: response.class,
                        content: response.content,
                        packets,
                    })
                };
                let undecoded =
                    || Request::new(format!("{} bytes", turn.bytes.len()), false).into();
                let request = turn.request.clone().unwrap_or_else(undecoded);
                let (first_nth, first) = packets[turn.segments[0]];
                let (last_nth, _) = packets[turn.segments[turn.segments.len() - 1]];
                let received = response_at(Side::Client);
                let mut response = response_at(Side::Server);
                if own.protocol.is_some_and(|protocol| protocol.is_store) {
                    response = as_the_stores_own(response, received.as_ref());
                }
                calls.push(Call {
                    preamble: preamble(own, &turn, calls.last()),
                    client: Arc::clone(&first.from),
                    server: Arc::clone(&first.to),
                    connection,
                    protocol: own.protocol.filter(|_| turn.request.is_some()),
                    name: labels.name(&request).into(),
                    title: None,
                    request,
                    packets: (observer == from).then_some(first_nth..=last_nth),
                    sent_ns: first.at_ns,
                    arrived_ns: transcripts[peer(from)].start_ns(&turn),
                    data: own.data(&turn),
                    expects_response: turn.expects_response,
                    is_push: from == Side::Server,
                    is_uncommitted: turn.transaction.is_uncommitted,
                    end: self.end.filter(|_| turn.expects_response && received.is_none()),
                    response,
                    received,
                });
            }
        }
        calls
    }
}

/// The packets of an SQL server directly before a turn, unless they answer the `previous` call.
fn preamble(transcript: &Transcript, turn: &Turn, previous: Option<&Call>) -> Vec<Bytes> {
    let is_sql = transcript.protocol.is_some_and(|protocol| protocol.cells.is_some());
    if !is_sql || previous.is_some_and(|call| call.expects_response) {
        return Vec::new();
    }
    let earlier = &transcript.segments[..turn.segments[0]];
    let latest = earlier.rsplit(|segment| segment.from == Side::Client).next().unwrap_or_default();
    latest.iter().map(|segment| segment.data.clone()).collect()
}

/// An injected error stands for the store's own, so the response to its substitute is not shown.
fn as_the_stores_own(sent: Option<Response>, received: Option<&Response>) -> Option<Response> {
    match received.filter(|one| matches!(one.class, ResponseClass::Error(_))) {
        Some(error) => {
            let (at_ns, packets) =
                sent.map_or((error.at_ns, 0..=0), |sent| (sent.at_ns, sent.packets));
            Some(Response { at_ns, packets, ..error.clone() })
        }
        None => sent,
    }
}

fn peer(side: Side) -> Side {
    match side {
        Side::Client => Side::Server,
        Side::Server => Side::Client,
    }
}

/// In undecoded traffic, a call lasts until the client has received something.
fn joined<'a>(turns: impl Iterator<Item = &'a Turn>) -> Vec<Turn> {
    let mut turns: Vec<_> = turns.cloned().collect();
    turns.dedup_by(|next, open| {
        let continues =
            open.request.is_none() && next.request.is_none() && open.response_segments.is_empty();
        if continues {
            open.bytes.end = next.bytes.end;
            open.segments.append(&mut next.segments);
            open.response_segments.append(&mut next.response_segments);
        }
        continues
    });
    turns
}

/// Joins the two halves of each call that a proxy has forwarded on a connection of its own.
fn join_relayed(calls: &mut Vec<Call>) {
    let mut index = 0;
    while let Some(relayed) = calls.get(index) {
        let is_first_half = |call: &Call| {
            call.arrived_ns.is_none()
                && (&call.client, &call.server, &call.data)
                    == (&relayed.client, &relayed.server, &relayed.data)
        };
        let is_forwarded = relayed.packets.is_none() && !relayed.is_retry();
        let first_half = is_forwarded.then(|| calls[..index].iter().rposition(is_first_half));
        match first_half.flatten() {
            Some(first_half) => {
                let Call { arrived_ns, response, .. } = calls.remove(index);
                (calls[first_half].arrived_ns, calls[first_half].response) = (arrived_ns, response);
            }
            None => index += 1,
        }
    }
}

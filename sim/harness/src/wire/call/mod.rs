//! Calls: each request with the times at which it was sent, arrived and was answered.
//!
//! Only reports need them. They follow both ends of a connection, because a fault can make the server
//! answer one thing and the client receive another.

mod pairing;
mod script;
mod stream;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;

use super::decoder::Protocol;
use super::response::{Fingerprint, ResponseClass};
use super::{Names, Request, numbered, postgres};
use crate::world::{ArrivedPacket, SentPacket, StreamEnd};
use stream::Stream;

/// The client's address, the server's address and a serial number.
pub(crate) type ConnectionId = (SocketAddr, SocketAddr, u32);

#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub(crate) client: Arc<str>,
    pub(crate) server: Arc<str>,
    pub(crate) connection: ConnectionId,
    /// `None` if the traffic is not decoded.
    pub(crate) protocol: Option<Protocol>,
    pub(crate) request: Arc<Request>,
    /// The [name](Names) of the request.
    pub(crate) name: String,
    /// The opening comment of a Redis script.
    pub(crate) title: Option<String>,
    /// The request as it was sent. It contains values, so it is searched and compared, but never shown.
    pub(crate) data: Bytes,
    /// The numbers of the request's packets. `None` for a copy that a proxy has sent.
    pub(crate) packets: Option<RangeInclusive<u64>>,
    pub(crate) sent_ns: u64,
    pub(crate) arrived_ns: Option<u64>,
    pub(crate) expects_response: bool,
    /// The response that the server sent.
    pub(crate) response: Option<Response>,
    /// The response that reached the client's machine.
    pub(crate) received: Option<Response>,
    /// The end of the connection, if that reached the client's machine in place of a response.
    pub(crate) end: Option<(u64, StreamEnd)>,
}

#[derive(Clone, Debug)]
pub(crate) struct Response {
    pub(crate) at_ns: u64,
    /// Such as `UPDATE 0`, `nil` or `409`.
    pub(crate) kind: String,
    pub(crate) class: ResponseClass,
    pub(crate) content: Fingerprint,
    /// The numbers of its packets, at the server's end.
    pub(crate) packets: RangeInclusive<u64>,
}

impl Call {
    /// The text of an SQL statement, without its values.
    pub(crate) fn statement(&self) -> Option<&str> {
        let is_sql = self.protocol == Some(Protocol::Postgres) && !self.request.is_setup;
        Some(&*self.request.shape).filter(|shape| is_sql && !shape.is_empty())
    }

    /// Whether it is the message that starts a PostgreSQL session.
    pub(crate) fn starts_session(&self) -> bool {
        self.protocol == Some(Protocol::Postgres) && postgres::is_startup(&self.data)
    }

    /// Whether it is a blocking read of Redis, such as `BLPOP`.
    pub(crate) fn waits_for_data(&self) -> bool {
        let is_blocking =
            ["BL", "BR", "BZ", "XREAD"].iter().any(|start| self.request.text.starts_with(start));
        self.protocol == Some(Protocol::Resp) && is_blocking
    }

    /// Whether the server only stores data.
    pub(crate) fn is_to_database(&self) -> bool {
        matches!(self.protocol, Some(Protocol::Postgres | Protocol::Resp))
    }
}

/// The packets of one connection, each with its number.
#[derive(Default)]
struct Traffic<'a> {
    sent: Vec<(u64, &'a SentPacket)>,
    arrived: Vec<(u64, &'a SentPacket)>,
    /// The first end that reached the client.
    end: Option<(u64, StreamEnd)>,
}

/// The calls of a run, in the order in which they were sent.
pub(super) fn of(sent: &[SentPacket], arrived: &[ArrivedPacket], names: &Names) -> Vec<Call> {
    let mut connections = BTreeMap::<_, Traffic<'_>>::new();
    for (nth, packet) in numbered(sent) {
        if let Some(connection) = packet.connection {
            connections.entry(connection).or_default().sent.push((nth, packet));
        }
    }
    for ArrivedPacket { packet, end } in arrived {
        if let Some(connection) = packet.connection {
            let traffic = connections.entry(connection).or_default();
            traffic.arrived.push((0, packet));
            if !packet.is_from_client {
                traffic.end = traffic.end.or(end.map(|end| (packet.at_ns, end)));
            }
        }
    }
    let calls = connections.iter().flat_map(|(id, traffic)| traffic.calls(*id, names));
    let mut calls: Vec<_> = calls.collect();
    calls.sort_by_key(|call| (call.sent_ns, call.packets.as_ref().map(|packets| *packets.start())));
    join_relayed(&mut calls);
    script::add_titles(&mut calls);
    calls
}

impl Traffic<'_> {
    fn calls(&self, connection: ConnectionId, names: &Names) -> Vec<Call> {
        let stream = |packets: &[(u64, &SentPacket)], is_from_client| {
            Stream::of(packets.iter().filter(|(_, packet)| packet.is_from_client == is_from_client))
        };
        let (sent, received) = (stream(&self.sent, true), stream(&self.arrived, false));
        let (arrived, answered) = (stream(&self.arrived, true), stream(&self.sent, false));
        let mut all = self.sent.iter().chain(&self.arrived);
        let Some((_, first)) = all.find(|(_, packet)| packet.is_from_client) else {
            return Vec::new();
        };
        // Only the server sees a connection that a proxy has opened.
        let is_relayed = sent.bytes.is_empty();
        let written = if is_relayed { &arrived } else { &sent };
        let (protocol, turns) = pairing::turns(written, &received);
        let responses = pairing::responses(protocol, &turns, &arrived, &answered);
        let receipts = pairing::responses(protocol, &turns, &sent, &received);
        let calls = turns.into_iter().zip(responses.into_iter().zip(receipts));
        let calls = calls.filter_map(|(turn, (response, received))| {
            let expects_response = turn.expects_response();
            let protocol = protocol.filter(|_| turn.request.is_some());
            let undecoded = || Request::new(format!("{} bytes", turn.bytes.len()), false);
            let request = turn.request.clone().unwrap_or_else(undecoded);
            Some(Call {
                client: Arc::clone(&first.from),
                server: Arc::clone(&first.to),
                connection,
                protocol,
                name: names.get(&request).into(),
                title: None,
                request: Arc::new(request),
                packets: sent.numbers(&turn.bytes),
                sent_ns: written.time_ns(turn.bytes.start)?,
                arrived_ns: arrived.time_ns(turn.bytes.start),
                data: written.bytes.slice(turn.bytes),
                expects_response,
                end: self.end.filter(|_| expects_response && received.is_none()),
                response,
                received,
            })
        });
        calls.collect()
    }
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
        let first_half =
            relayed.packets.is_none().then(|| calls[..index].iter().rposition(is_first_half));
        match first_half.flatten() {
            Some(first_half) => {
                let Call { arrived_ns, response, .. } = calls.remove(index);
                (calls[first_half].arrived_ns, calls[first_half].response) = (arrived_ns, response);
            }
            None => index += 1,
        }
    }
}

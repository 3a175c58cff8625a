//! Exchanges: each request of a connection with its response and its place in a transaction.

use std::sync::Arc;

use bytes::Bytes;

use super::Label;
use super::decoder::Protocol;
use super::request::{Boundary, Request};
use super::response::{Reply, ResponseClass};
use crate::world::SentPacket;

/// A request and its response. In undecoded traffic, each turn of the client is a request.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
pub(crate) struct Exchange {
    /// The number of earlier requests on its connection.
    pub(crate) position: usize,
    pub(crate) is_http: bool,
    /// The numbers of the response's packets.
    pub(crate) response_nths: Vec<u64>,
    /// The packets of both directions. They contain values, so they are compared but never shown.
    pub(crate) data: Vec<Bytes>,
    /// The type of its first record, if it is encrypted.
    pub(crate) tls: Option<TlsRecord>,
    pub(crate) class: Option<ResponseClass>,
    /// Whether its effect waits for a later commit.
    pub(crate) is_uncommitted: bool,
    /// Whether an earlier write of its transaction holds locks.
    pub(crate) follows_write: bool,
    /// Whether it may act on data that was read earlier in its transaction, or else just before it.
    pub(crate) follows_read: bool,
    /// For a commit, the earlier statements of its transaction that changed data.
    pub(crate) commits: Vec<Arc<Request>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TlsRecord {
    Handshake,
    Data,
}

impl TlsRecord {
    /// Reads the content type and major version of a record's header (RFC 8446, section 5.1).
    fn of(data: &[u8]) -> Option<Self> {
        match data {
            [20..=22, 3, ..] => Some(Self::Handshake),
            [23, 3, ..] => Some(Self::Data),
            _ => None,
        }
    }
}

/// A packet with its number and label.
pub(super) type Labelled<'a> = (u64, &'a SentPacket, Option<&'a Label>);

/// The exchanges of one connection, each after the number of its request's first packet.
pub(super) fn of(packets: &[Labelled<'_>], protocol: Option<Protocol>) -> Vec<(u64, Exchange)> {
    let starts_request = |(_, previous, _): &Labelled<'_>, (_, packet, label): &Labelled<'_>| {
        let is_new_turn = !previous.is_from_client || previous.at_ns != packet.at_ns;
        packet.is_from_client && label.map_or(is_new_turn, |label| !label.is_continuation)
    };
    let turns = packets.chunk_by(|previous, next| !starts_request(previous, next));
    // The writes of the open transaction.
    let mut transaction = None::<Vec<Arc<Request>>>;
    let (mut exchanges, mut has_read) = (Vec::new(), false);
    for (position, turn) in turns.filter(|turn| turn[0].1.is_from_client).enumerate() {
        let (nth, first, label) = turn[0];
        let responses = || turn.iter().filter(|(_, packet, _)| !packet.is_from_client);
        let response_nths: Vec<_> = responses().map(|(nth, ..)| *nth).collect();
        let protocol = protocol.filter(|_| label.is_some());
        let class = protocol.filter(|_| !response_nths.is_empty()).map(|protocol| {
            let parts: Vec<_> = responses().map(|(_, packet, _)| &*packet.data).collect();
            Reply::class_of(&protocol.replies(&parts.concat().into(), |_| false))
        });
        let follows_write = transaction.as_ref().is_some_and(|writes| !writes.is_empty());
        let (mut commits, follows_read) = (Vec::new(), has_read);
        if let Some(Label { request, .. }) = label {
            match request.boundary {
                Some(Boundary::Begin) => transaction = Some(Vec::new()),
                Some(Boundary::Commit) => commits = transaction.take().unwrap_or_default(),
                Some(Boundary::Rollback) => transaction = None,
                None => {}
            }
            let is_read = !(request.writes || request.is_setup || request.boundary.is_some());
            has_read = is_read || (has_read && transaction.is_some() && request.boundary.is_none());
            if let Some(writes) = &mut transaction
                && request.writes
                && class != Some(ResponseClass::Empty)
                && !writes.contains(request)
            {
                writes.push(Arc::clone(request));
            }
        }
        let (is_http, is_uncommitted) = (protocol == Some(Protocol::Http), transaction.is_some());
        let exchange = Exchange {
            position,
            is_http,
            response_nths,
            data: turn.iter().map(|(_, packet, _)| packet.data.clone()).collect(),
            tls: TlsRecord::of(&first.data).filter(|_| label.is_none()),
            class,
            is_uncommitted,
            follows_write,
            follows_read,
            commits,
        };
        exchanges.push((nth, exchange));
    }
    exchanges
}

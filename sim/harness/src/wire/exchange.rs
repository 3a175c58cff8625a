//! Exchanges: each request of a connection with its response and its place in a transaction.

use std::sync::Arc;

use bytes::Bytes;
use holdover_wire::{
    Protocol, Request, RequestFault, ResponseClass, TransactionFacts, Transcript, http1,
};

use crate::world::SentPacket;

/// A request and its response. In undecoded traffic, each turn of the client is a request.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
pub(crate) struct Exchange {
    /// The number of earlier requests on its connection.
    pub(crate) position: usize,
    /// Whether it goes to a service through a proxy, as HTTP does, rather than to a store.
    pub(crate) is_service_call: bool,
    /// The protocol of its server, if that only stores data.
    pub(crate) store: Option<&'static Protocol>,
    /// The faults that a proxy can inject into it.
    pub(crate) faults: Vec<RequestFault>,
    /// Whether it is an HTTP/1 request.
    pub(crate) is_http1: bool,
    /// Whether it has a request that those faults cannot take, because an earlier one was still unanswered.
    pub(crate) is_pipelined: bool,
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

impl Exchange {
    /// The exchange of a turn. `packets` are the transcript's segments, with their numbers.
    pub(super) fn new(
        transcript: &Transcript,
        position: usize,
        packets: &[(u64, &SentPacket)],
    ) -> Self {
        let turn = &transcript.turns[position];
        let TransactionFacts { is_uncommitted, follows_write, follows_read, commits } =
            turn.transaction.clone();
        let protocol =
            transcript.protocol.filter(|_| turn.request.is_some() && turn.expects_response);
        let faults = transcript.faults(turn);
        let is_service_call = !faults.is_empty() && protocol.is_some_and(|one| !one.is_store);
        let data = |index: &usize| packets[*index].1.data.clone();
        Self {
            position,
            is_pipelined: turn.pipelined_count > 0 && is_service_call,
            faults,
            is_service_call,
            store: transcript.protocol.filter(|protocol| protocol.is_store),
            is_http1: protocol == Some(&http1::PROTOCOL),
            response_nths: turn.response_segments.iter().map(|index| packets[*index].0).collect(),
            data: turn.segments.iter().chain(&turn.response_segments).map(data).collect(),
            tls: TlsRecord::of(&data(&turn.segments[0])).filter(|_| turn.request.is_none()),
            class: turn.class.clone(),
            is_uncommitted,
            follows_write,
            follows_read,
            commits,
        }
    }
}

//! The table of faults that a proxy injects into one request.

use std::time::Duration;

use crate::body::Extent;
use crate::outage::{Outage, OutageKind};
use crate::store_error::StoreError;

/// The value of `Retry-After` in the response to a rejected request.
pub const RETRY_AFTER: Duration = Duration::from_secs(1);

/// The time for which a race holds a write back. It is within most timeouts.
pub const RACE_HOLD_US: u64 = 900_000;

/// The status of a request that is still unanswered when its outage ends.
pub const GATEWAY_TIMEOUT: u16 = 504;

/// What a proxy does to a request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RequestFault {
    /// The server never sees the request. The client receives this HTTP status.
    Reject(u16),
    /// The server processes the request. The client receives this HTTP status instead of the response.
    Replace(u16),
    /// The server receives the request twice. The client receives only the second response.
    Duplicate,
    /// A store answers with this error, and its state agrees.
    Refuse(StoreError),
    /// The request and its retries fail. A relay is given [one attempt](Self::of_attempt), which it leaves unanswered.
    Outage(Outage),
    /// The response stops in the middle of its body.
    Cut,
    /// A streamed response ends cleanly after this many events.
    EndStream(u16),
}

/// The general failure of which a request fault is a special case. Excluding it excludes the fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Harm {
    /// The request has no effect.
    LostRequest,
    /// The client does not learn of the effect.
    LostResponse,
    /// The request arrives again.
    Redelivery,
}

impl RequestFault {
    /// The faults of an HTTP request. Clients treat the statuses of one kind differently.
    pub const HTTP: &[Self] = &[
        Self::Replace(500),
        Self::Replace(504),
        Self::Replace(502),
        Self::Reject(503),
        Self::Reject(429),
        Self::Duplicate,
        Self::Outage(Outage::typical(OutageKind::Errors)),
        Self::Outage(Outage::typical(OutageKind::Timeouts)),
        Self::Outage(Outage::typical(OutageKind::Refusals)),
        Self::Outage(Outage::typical(OutageKind::ErrorsAfter)),
        Self::Outage(Outage::typical(OutageKind::TimeoutsAfter)),
    ];

    /// A gRPC client cannot tell 502 from 504, or 429 from 503. Their places go to `INTERNAL` after the work, and
    /// to `UNKNOWN` before it.
    pub(crate) fn for_grpc(self) -> Self {
        match self {
            Self::Replace(502) => Self::Replace(400),
            Self::Reject(429) => Self::Reject(500),
            _ => self,
        }
    }

    /// The early ends of a response that its client could notice. A stream loses its second half or its last event.
    pub(crate) fn of_response(Extent { is_framed, events }: Extent) -> Vec<Self> {
        let mut faults = Vec::from_iter(is_framed.then_some(Self::Cut));
        faults.extend((events > 0).then_some(Self::EndStream(events / 2)));
        faults.extend((events > 2).then(|| Self::EndStream(events - 1)));
        faults
    }

    /// What a relay does to one attempt during an outage. `None` if the attempt reaches no relay.
    pub fn of_attempt(outage: Outage, is_first: bool) -> Option<Self> {
        Some(match outage.kind {
            // Unlike 500, this is also an error that gRPC clients retry.
            OutageKind::ErrorsAfter if is_first => Self::Replace(502),
            OutageKind::Errors | OutageKind::ErrorsAfter => Self::Reject(503),
            OutageKind::TimeoutsAfter if is_first => Self::Outage(outage),
            OutageKind::Timeouts | OutageKind::TimeoutsAfter | OutageKind::Silence => {
                Self::Outage(Outage { kind: OutageKind::Timeouts, ..outage })
            }
            OutageKind::Refusals => return None,
        })
    }

    /// The first fault of each name in a list, for a search that tries only one status.
    pub fn one_of_each_name(faults: &[Self]) -> impl Iterator<Item = Self> {
        faults.chunk_by(|one, next| one.name() == next.name()).map(|alike| alike[0])
    }

    /// The name in system files and reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Reject(_) => "http-error-before",
            Self::Replace(_) => "http-error-after",
            Self::Duplicate => "duplicate-request",
            Self::Refuse(error) => error.name(),
            Self::Outage(outage) => outage.kind.name(),
            Self::Cut => "cut-response",
            Self::EndStream(_) => "end-stream",
        }
    }

    /// The status that the client receives from the proxy.
    pub fn status(self) -> Option<u16> {
        match self {
            Self::Reject(status) | Self::Replace(status) => Some(status),
            Self::Duplicate
            | Self::Refuse(_)
            | Self::Outage(_)
            | Self::Cut
            | Self::EndStream(_) => None,
        }
    }

    /// The error, if it is the fault of a store.
    pub fn store_error(self) -> Option<StoreError> {
        if let Self::Refuse(error) = self { Some(error) } else { None }
    }

    /// The general failure.
    pub fn harm(self) -> Harm {
        match self {
            Self::Outage(outage) if outage.kind.delivers_first() => Harm::LostResponse,
            Self::Outage(_) | Self::Reject(_) | Self::Refuse(_) => Harm::LostRequest,
            Self::Cut | Self::EndStream(_) | Self::Replace(_) => Harm::LostResponse,
            Self::Duplicate => Harm::Redelivery,
        }
    }

    /// A search tries lower ranks first. Faults that can repeat an effect precede those that prevent it.
    pub fn rank(self) -> usize {
        match self {
            Self::Replace(500) => 0,
            Self::Duplicate => 2,
            Self::Replace(504) | Self::Reject(503) | Self::EndStream(_) => 3,
            Self::Reject(_) | Self::Cut => 5,
            Self::Replace(_) => 6,
            Self::Refuse(error) => error.rank(),
            Self::Outage(outage) => match outage.kind {
                OutageKind::ErrorsAfter => 3,
                OutageKind::Errors => 4,
                OutageKind::TimeoutsAfter | OutageKind::Refusals => 6,
                OutageKind::Timeouts | OutageKind::Silence => 7,
            },
        }
    }

    /// The words in plans and for `--fault`, which are a stored format.
    pub fn imperative(self, client: &str, server: &str) -> String {
        match self {
            Self::Reject(status) => {
                format!("reject a request {client} -> {server} with HTTP {status}")
            }
            Self::Replace(status) => {
                format!("replace a response {server} -> {client} with HTTP {status}")
            }
            Self::Refuse(error) => error.imperative(client, server),
            Self::Outage(outage) => outage.imperative(client, server),
            Self::Cut => format!("truncate a response {server} -> {client}"),
            Self::EndStream(events) => {
                format!("limit a stream {server} -> {client} to {events} events")
            }
            Self::Duplicate => format!("duplicate a request {client} -> {server}"),
        }
    }

    /// The words in the explanation of a failure.
    pub fn past(self, client: &str, server: &str) -> String {
        match self {
            Self::Reject(status) => {
                format!("a proxy rejected the request from {client} to {server} with HTTP {status}")
            }
            Self::Replace(status) => format!(
                "{server} processed the request from {client}, but a proxy responded with HTTP {status}"
            ),
            Self::Refuse(error) => error.past(client, server),
            Self::Outage(outage) => outage.past(client, server),
            Self::Cut => format!("the response from {server} to {client} broke off in its body"),
            Self::EndStream(events) => {
                format!("the stream from {server} to {client} ended after {events} of its events")
            }
            Self::Duplicate => {
                format!("a proxy delivered the request from {client} to {server} twice")
            }
        }
    }
}

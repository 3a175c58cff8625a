//! The table of faults that a proxy injects into one request.

use std::time::Duration;

use crate::store_error::StoreError;

/// The value of `Retry-After` in the response to a rejected request.
pub const RETRY_AFTER: Duration = Duration::from_secs(1);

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
    ];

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
        }
    }

    /// The status that the client receives from the proxy.
    pub fn status(self) -> Option<u16> {
        match self {
            Self::Reject(status) | Self::Replace(status) => Some(status),
            Self::Duplicate | Self::Refuse(_) => None,
        }
    }

    /// The error, if it is the fault of a store.
    pub fn store_error(self) -> Option<StoreError> {
        if let Self::Refuse(error) = self { Some(error) } else { None }
    }

    /// The inverse of [`name`](Self::name) and [`status`](Self::status).
    pub fn named(name: &str, status: Option<u16>) -> Option<Self> {
        let candidates = match status {
            Some(status) => vec![Self::Reject(status), Self::Replace(status)],
            None => {
                StoreError::ALL.map(Self::Refuse).into_iter().chain([Self::Duplicate]).collect()
            }
        };
        candidates.into_iter().find(|fault| fault.name() == name)
    }

    /// The general failure.
    pub fn harm(self) -> Harm {
        match self {
            Self::Reject(_) | Self::Refuse(_) => Harm::LostRequest,
            Self::Replace(_) => Harm::LostResponse,
            Self::Duplicate => Harm::Redelivery,
        }
    }

    /// A search tries lower ranks first. Faults that can repeat an effect precede those that prevent it.
    pub fn rank(self) -> usize {
        match self {
            Self::Replace(500) => 0,
            Self::Duplicate => 2,
            Self::Replace(504) | Self::Reject(503) => 3,
            Self::Reject(_) => 5,
            Self::Replace(_) => 6,
            Self::Refuse(error) => error.rank(),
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
            Self::Duplicate => {
                format!("a proxy delivered the request from {client} to {server} twice")
            }
        }
    }
}

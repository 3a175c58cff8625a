//! Faults of the proxies, load balancers and NATs between a client and its server.
//!
//! [`Fault`] cannot gain a variant, so each of these is stored as a message fault with a reserved kind.

use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

use holdover_wire::{Harm, RequestFault};

use super::{Fault, FaultKind};

const PREFIX: &str = "proxy: ";

const ERROR_STATUSES: RangeInclusive<u16> = 400..=599;

/// A failure of the infrastructure between two hosts. It applies to the client's next request.
///
/// Convert it [into](From) a [`Fault`] to plan it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ProxyFault {
    /// The client, which opened the connection.
    pub from: String,
    /// The server.
    pub to: String,
    /// The failure.
    pub kind: ProxyFaultKind,
}

/// The ways in which a proxy fails.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum ProxyFaultKind {
    /// The server never sees the HTTP request. The client receives this status, with `Retry-After`.
    HttpErrorBefore(u16),
    /// The server processes the HTTP request. The client receives this status instead of the response.
    HttpErrorAfter(u16),
    /// The server receives the HTTP request twice. The client receives only the second response.
    DuplicateRequest,
    /// The request is delivered, and its connection is then dropped without notice to either end.
    ///
    /// With a trigger other than a packet of the client to the server, every established
    /// connection between the two hosts is dropped at once.
    ForgetConnection,
}

impl ProxyFaultKind {
    /// Every kind, with a typical status.
    pub const ALL: &'static [Self] = &[
        Self::HttpErrorBefore(503),
        Self::HttpErrorAfter(502),
        Self::DuplicateRequest,
        Self::ForgetConnection,
    ];

    /// Returns the kind with this [name](Self::name), with a typical status.
    pub(super) fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.name() == name)
    }

    /// Its entry in the table of request faults. `None` for the fault of a whole connection.
    #[doc(hidden)]
    pub fn request_fault(self) -> Option<RequestFault> {
        match self {
            Self::HttpErrorBefore(status) => Some(RequestFault::Reject(status)),
            Self::HttpErrorAfter(status) => Some(RequestFault::Replace(status)),
            Self::DuplicateRequest => Some(RequestFault::Duplicate),
            Self::ForgetConnection => None,
        }
    }

    /// The inverse of [`request_fault`](Self::request_fault).
    #[doc(hidden)]
    pub fn of_request(fault: RequestFault) -> Self {
        match fault {
            RequestFault::Reject(status) => Self::HttpErrorBefore(status),
            RequestFault::Replace(status) => Self::HttpErrorAfter(status),
            RequestFault::Duplicate => Self::DuplicateRequest,
        }
    }

    /// Whether it applies only to HTTP requests.
    pub fn is_http(self) -> bool {
        self.request_fault().is_some()
    }

    /// The kinds of which this is a special case. A fault model that excludes one also excludes this.
    pub fn general_kinds(self) -> &'static [FaultKind] {
        match self.request_fault().map(RequestFault::harm) {
            Some(Harm::LostRequest) => &[FaultKind::LoseRequest],
            Some(Harm::LostResponse) => &[FaultKind::LoseResponse],
            Some(Harm::Redelivery) => &[FaultKind::Redeliver],
            None => &[FaultKind::Reset, FaultKind::Partition],
        }
    }

    /// The name in system files and reports, such as `http-error-after`.
    pub fn name(self) -> &'static str {
        self.request_fault().map_or("forget-connection", RequestFault::name)
    }

    fn status(self) -> Option<u16> {
        self.request_fault()?.status()
    }
}

impl ProxyFault {
    /// The value of `Retry-After` in the response of [`ProxyFaultKind::HttpErrorBefore`].
    pub const RETRY_AFTER: Duration = holdover_wire::RETRY_AFTER;

    /// Creates a fault for the next request of the client `from` to the server `to`.
    pub fn new(from: impl Into<String>, to: impl Into<String>, kind: ProxyFaultKind) -> Self {
        Self { from: from.into(), to: to.into(), kind }
    }

    /// See [`Fault::past`].
    pub(super) fn past(&self) -> String {
        let Self { from, to, kind } = self;
        match kind.request_fault() {
            Some(fault) => fault.past(from, to),
            None => format!("the connection from {from} to {to} was dropped without notice"),
        }
    }
}

impl fmt::Display for ProxyFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, kind } = self;
        match kind.request_fault() {
            Some(fault) => f.write_str(&fault.imperative(from, to)),
            None => write!(f, "forget a connection {from} -> {to}"),
        }
    }
}

impl From<ProxyFault> for Fault {
    fn from(ProxyFault { from, to, kind }: ProxyFault) -> Self {
        let kind = match kind.status() {
            Some(status) => format!("{PREFIX}{} {status}", kind.name()),
            None => format!("{PREFIX}{}", kind.name()),
        };
        Self::LoseMessage { from, to, kind, times: 1 }
    }
}

impl Fault {
    /// Returns the proxy fault that this fault stands for, if any.
    pub fn as_proxy(&self) -> Option<ProxyFault> {
        let Self::LoseMessage { from, to, kind, .. } = self else { return None };
        let text = kind.strip_prefix(PREFIX)?;
        let kind = match text.split_once(' ') {
            Some((name, status)) => {
                ProxyFaultKind::of_request(RequestFault::named(name, Some(status.parse().ok()?))?)
            }
            None => ProxyFaultKind::named(text).filter(|kind| kind.status().is_none())?,
        };
        Some(ProxyFault::new(from, to, kind))
    }

    /// Like [`as_proxy`](Self::as_proxy), but fails if a reserved message kind is invalid.
    #[doc(hidden)]
    pub fn check_proxy(&self) -> Result<Option<ProxyFault>, String> {
        let Self::LoseMessage { kind, times, .. } = self else { return Ok(None) };
        let (min, max) = ERROR_STATUSES.into_inner();
        match self.as_proxy().map(|proxy| proxy.kind.status()) {
            None if kind.starts_with(PREFIX) => Err(format!(
                "unknown proxy fault `{kind}`; expected `{PREFIX}` followed by `http-error-before \
                 STATUS`, `http-error-after STATUS`, `duplicate-request` or `forget-connection`"
            )),
            Some(Some(status)) if !ERROR_STATUSES.contains(&status) => {
                Err(format!("invalid status in `{kind}`; expected {min} to {max}"))
            }
            Some(_) if *times != 1 => Err(format!("`times` must be 1 for `{kind}`")),
            _ => Ok(self.as_proxy()),
        }
    }

    /// The name in system files and reports. Unlike [`kind`](Self::kind), it tells proxy faults apart.
    pub fn name(&self) -> &'static str {
        self.as_proxy().map_or_else(|| self.kind().name(), |proxy| proxy.kind.name())
    }
}

//! Faults of the proxies, load balancers and NATs between a client and its server.
//!
//! [`Fault`] cannot gain a variant, so each of these is stored as a message fault with a reserved kind.

use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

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

    /// Whether it applies only to HTTP/1 requests.
    pub fn is_http(self) -> bool {
        self != Self::ForgetConnection
    }

    /// The kinds of which this is a special case. A fault model that excludes one also excludes this.
    pub fn general_kinds(self) -> &'static [FaultKind] {
        match self {
            Self::HttpErrorBefore(_) => &[FaultKind::LoseRequest],
            Self::HttpErrorAfter(_) => &[FaultKind::LoseResponse],
            Self::DuplicateRequest => &[FaultKind::Redeliver],
            Self::ForgetConnection => &[FaultKind::Reset, FaultKind::Partition],
        }
    }

    /// The name in system files and reports, such as `http-error-after`.
    pub fn name(self) -> &'static str {
        match self {
            Self::HttpErrorBefore(_) => "http-error-before",
            Self::HttpErrorAfter(_) => "http-error-after",
            Self::DuplicateRequest => "duplicate-request",
            Self::ForgetConnection => "forget-connection",
        }
    }
}

impl ProxyFault {
    /// The value of `Retry-After` in the response of [`ProxyFaultKind::HttpErrorBefore`].
    pub const RETRY_AFTER: Duration = Duration::from_secs(1);

    /// Creates a fault for the next request of the client `from` to the server `to`.
    pub fn new(from: impl Into<String>, to: impl Into<String>, kind: ProxyFaultKind) -> Self {
        Self { from: from.into(), to: to.into(), kind }
    }

    /// See [`Fault::past`].
    pub(super) fn past(&self) -> String {
        let Self { from, to, kind } = self;
        match kind {
            ProxyFaultKind::HttpErrorBefore(status) => {
                format!("a proxy rejected the request from {from} to {to} with HTTP {status}")
            }
            ProxyFaultKind::HttpErrorAfter(status) => format!(
                "{to} processed the request from {from}, but a proxy responded with HTTP {status}"
            ),
            ProxyFaultKind::DuplicateRequest => {
                format!("a proxy delivered the request from {from} to {to} twice")
            }
            ProxyFaultKind::ForgetConnection => {
                format!("the connection from {from} to {to} was dropped without notice")
            }
        }
    }
}

impl fmt::Display for ProxyFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, kind } = self;
        match kind {
            ProxyFaultKind::HttpErrorBefore(status) => {
                write!(f, "reject a request {from} -> {to} with HTTP {status}")
            }
            ProxyFaultKind::HttpErrorAfter(status) => {
                write!(f, "replace a response {to} -> {from} with HTTP {status}")
            }
            ProxyFaultKind::DuplicateRequest => write!(f, "duplicate a request {from} -> {to}"),
            ProxyFaultKind::ForgetConnection => write!(f, "forget a connection {from} -> {to}"),
        }
    }
}

impl From<ProxyFault> for Fault {
    fn from(ProxyFault { from, to, kind }: ProxyFault) -> Self {
        let kind = match kind {
            ProxyFaultKind::HttpErrorBefore(status) | ProxyFaultKind::HttpErrorAfter(status) => {
                format!("{PREFIX}{} {status}", kind.name())
            }
            _ => format!("{PREFIX}{}", kind.name()),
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
            Some(("http-error-before", code)) => {
                ProxyFaultKind::HttpErrorBefore(code.parse().ok()?)
            }
            Some(("http-error-after", code)) => ProxyFaultKind::HttpErrorAfter(code.parse().ok()?),
            None if text == "duplicate-request" => ProxyFaultKind::DuplicateRequest,
            None if text == "forget-connection" => ProxyFaultKind::ForgetConnection,
            _ => return None,
        };
        Some(ProxyFault::new(from, to, kind))
    }

    /// Like [`as_proxy`](Self::as_proxy), but fails if a reserved message kind is invalid.
    #[doc(hidden)]
    pub fn check_proxy(&self) -> Result<Option<ProxyFault>, String> {
        use ProxyFaultKind::{HttpErrorAfter, HttpErrorBefore};

        let Self::LoseMessage { kind, times, .. } = self else { return Ok(None) };
        let (min, max) = ERROR_STATUSES.into_inner();
        match self.as_proxy().map(|proxy| proxy.kind) {
            None if kind.starts_with(PREFIX) => Err(format!(
                "unknown proxy fault `{kind}`; expected `{PREFIX}` followed by `http-error-before \
                 STATUS`, `http-error-after STATUS`, `duplicate-request` or `forget-connection`"
            )),
            Some(HttpErrorBefore(status) | HttpErrorAfter(status))
                if !ERROR_STATUSES.contains(&status) =>
            {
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

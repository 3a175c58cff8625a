//! Faults of the proxies, load balancers and NATs between a client and its server.
//!
//! [`Fault`] cannot gain a variant, so each of these is stored as a message fault with a reserved kind.

use super::Fault;

const PREFIX: &str = "proxy: ";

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
    /// The server receives the HTTP request twice. The client receives one response.
    DuplicateRequest,
    /// The request is delivered, and its connection is then dropped without notice to either end.
    ForgetConnection,
}

impl ProxyFaultKind {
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
    /// Creates a fault for the next request of the client `from` to the server `to`.
    pub fn new(from: impl Into<String>, to: impl Into<String>, kind: ProxyFaultKind) -> Self {
        Self { from: from.into(), to: to.into(), kind }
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

    /// The name in system files and reports. Unlike [`kind`](Self::kind), it tells proxy faults apart.
    pub fn name(&self) -> &'static str {
        self.as_proxy().map_or_else(|| self.kind().name(), |proxy| proxy.kind.name())
    }
}

//! Outages: a request fails, and so do its retries.

use serde::{Deserialize, Serialize};

/// The way in which each attempt of an [`Outage`] fails.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum OutageKind {
    /// Every attempt receives HTTP 503, with `Retry-After`.
    Errors,
    /// No attempt is answered. One that still waits at the end of the outage receives HTTP 504.
    Timeouts,
    /// New connections to the port are refused, and others are reset when the client writes. This
    /// applies to any protocol.
    Refusals,
    /// Like `Errors`, but the server processes the first attempt, which receives HTTP 502.
    ErrorsAfter,
    /// Like `Timeouts`, but the server processes the first attempt.
    TimeoutsAfter,
    /// Like `Timeouts`, but the attempts keep waiting while later requests pass, as those of concurrent jobs do.
    Silence,
}

/// A fault that lasts for several attempts of one request.
///
/// It ends at either of its bounds, or once the client has moved on to another request of the same path.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Outage {
    /// The failure of each attempt.
    pub kind: OutageKind,
    /// The most attempts that fail, including the first.
    pub attempts: u16,
    /// The longest duration.
    pub for_us: u64,
}

impl OutageKind {
    /// Every kind.
    pub const ALL: &'static [Self] = &[
        Self::Errors,
        Self::Timeouts,
        Self::Refusals,
        Self::ErrorsAfter,
        Self::TimeoutsAfter,
        Self::Silence,
    ];

    /// Whether the server processes the first attempt.
    pub fn delivers_first(self) -> bool {
        matches!(self, Self::ErrorsAfter | Self::TimeoutsAfter)
    }

    pub(crate) fn name(self) -> &'static str {
        if self.delivers_first() { "outage-after" } else { "outage" }
    }

    /// What the client sees.
    fn symptom(self) -> &'static str {
        match self {
            Self::Errors | Self::ErrorsAfter => "errors",
            Self::Timeouts | Self::TimeoutsAfter => "timeouts",
            Self::Refusals => "refusals",
            Self::Silence => "silence",
        }
    }
}

impl Outage {
    /// Creates an outage with these bounds.
    pub const fn new(kind: OutageKind, attempts: u16, for_us: u64) -> Self {
        Self { kind, attempts, for_us }
    }

    /// An outage of a minute. Its attempts exhaust a client that retries 20 times.
    pub const fn typical(kind: OutageKind) -> Self {
        Self::new(kind, 24, 60_000_000)
    }

    /// The duration follows these words.
    pub(crate) fn imperative(self, client: &str, server: &str) -> String {
        let first = if self.kind.delivers_first() { ", delivering the first," } else { "" };
        let (attempts, symptom) = (self.attempts, self.kind.symptom());
        format!("fail up to {attempts} attempts {client} -> {server} with {symptom}{first}")
    }

    pub(crate) fn past(self, client: &str, server: &str) -> String {
        let attempts = match self.attempts {
            1 => "one attempt".into(),
            count => format!("up to {count} attempts"),
        };
        let fate = match self.kind {
            OutageKind::Errors | OutageKind::ErrorsAfter => "got an error from a proxy",
            OutageKind::Timeouts | OutageKind::TimeoutsAfter | OutageKind::Silence => {
                "got no response"
            }
            OutageKind::Refusals => "met a closed port",
        };
        if self.kind.delivers_first() {
            format!("{server} processed the request from {client}, but {attempts} {fate}")
        } else {
            format!("{attempts} of {client} to reach {server} {fate}")
        }
    }
}

//! The outcomes that faults can give a step. A program can tell these apart, but rarely two faults with the same one.

use super::site::Occurrence;

/// What a step does, as far as that decides its outcomes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StepKind {
    /// A client's write to a service.
    ClientWrite,
    /// A server's write to a service.
    ServiceWrite,
    /// Any other commit point, or an event.
    Commit,
    /// A read, or a write that waits for its commit.
    Statement,
    /// A handshake, or the start of a transaction.
    Formality,
}

impl StepKind {
    pub(super) fn of(step: &Occurrence<'_>) -> Self {
        let Some(exchange) = step.exchange else { return Self::Commit };
        if !step.is_work() {
            Self::Formality
        } else if !step.writes() || step.is_uncommitted() {
            Self::Statement
        } else if !exchange.is_service_call {
            Self::Commit
        } else if step.census.clients.contains(step.site.moment.host()) {
            Self::ClientWrite
        } else {
            Self::ServiceWrite
        }
    }

    /// Whether a quick sweep tries this outcome.
    pub(super) fn has(self, outcome: Outcome) -> bool {
        match self {
            Self::ClientWrite => true,
            Self::ServiceWrite | Self::Commit => outcome != Outcome::Repeated,
            Self::Statement => outcome == Outcome::Undone,
            Self::Formality => false,
        }
    }
}

/// What a fault makes of its step.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outcome {
    Undone,
    /// It is undone, and its sender receives one error status.
    Rejected,
    /// It is done, but its sender receives no response.
    Unanswered,
    /// It is done, but its sender receives one error status.
    Misreported,
    /// It is done, and its retries fail too.
    Unconfirmed,
    Repeated,
    /// Its host dies.
    Fatal,
    Late,
    /// Another request or job comes first.
    Overtaken,
}

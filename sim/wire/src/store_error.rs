//! The errors with which a database refuses a valid request.

/// An error of a store. The request has no effect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum StoreError {
    /// The transaction is the victim of a deadlock.
    Deadlock,
    /// The transaction conflicts with a concurrent one.
    SerializationFailure,
    /// The server ends the session.
    Shutdown,
    /// The server is loading its data.
    Loading,
    /// The connection's server has become a replica, and refuses every write from now on.
    ReadOnly,
    /// A statement has waited too long for a lock. Its transaction continues.
    LockTimeout,
}

/// An error with which a request can be answered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Refusal {
    pub(crate) error: StoreError,
    pub(crate) occasion: Occasion,
}

/// When a request gets an error.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Occasion {
    /// A search tries it, and any fault that waits for a request takes this one.
    Usual,
    /// A fault takes the request, but a search does not try it.
    Asked,
    /// It needs several rows, which the statement suggests. A search tries it if the response has shown them.
    LikelyRows,
    /// The same, for a statement that suggests one row. A proxy must decide before the response, so only a fault
    /// that is aimed at this request takes it.
    UnlikelyRows,
}

impl StoreError {
    /// Every error.
    pub const ALL: [Self; 6] = [
        Self::Deadlock,
        Self::SerializationFailure,
        Self::Shutdown,
        Self::Loading,
        Self::ReadOnly,
        Self::LockTimeout,
    ];

    /// Whether another transaction causes it. It then concerns a single statement.
    pub fn is_conflict(self) -> bool {
        matches!(self, Self::Deadlock | Self::SerializationFailure | Self::LockTimeout)
    }

    pub(crate) fn on(self, occasion: Occasion) -> Refusal {
        Refusal { error: self, occasion }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Deadlock => "sql-deadlock",
            Self::SerializationFailure => "sql-serialization-failure",
            Self::Shutdown => "sql-shutdown",
            Self::Loading => "redis-loading",
            Self::ReadOnly => "redis-readonly",
            Self::LockTimeout => "sql-lock-timeout",
        }
    }

    /// Most programs treat the last two as they treat a lost request.
    pub(crate) fn rank(self) -> usize {
        match self {
            Self::Deadlock | Self::SerializationFailure | Self::ReadOnly => 4,
            Self::LockTimeout => 5,
            Self::Shutdown | Self::Loading => 7,
        }
    }

    pub(crate) fn imperative(self, client: &str, server: &str) -> String {
        let (action, error) = match self {
            Self::Deadlock => ("abort a transaction", "a deadlock"),
            Self::SerializationFailure => ("abort a transaction", "a serialization failure"),
            Self::Shutdown => ("end a session", "a shutdown"),
            Self::Loading => ("refuse a command", "LOADING"),
            Self::ReadOnly => ("refuse the writes of a connection", "READONLY"),
            Self::LockTimeout => ("refuse a statement", "a lock timeout"),
        };
        format!("{action} {client} -> {server} with {error}")
    }

    pub(crate) fn past(self, client: &str, server: &str) -> String {
        match self {
            Self::Deadlock => {
                format!("{server} aborted the transaction of {client} with a deadlock")
            }
            Self::SerializationFailure => {
                format!("{server} aborted the transaction of {client} with a serialization failure")
            }
            Self::Shutdown => format!("{server} ended the session of {client} with a shutdown"),
            Self::Loading => format!("{server} refused the command of {client} with LOADING"),
            Self::LockTimeout => {
                format!("{server} refused the statement of {client} with a lock timeout")
            }
            Self::ReadOnly => {
                format!("{server} failed over, and a connection of {client} became read-only")
            }
        }
    }
}

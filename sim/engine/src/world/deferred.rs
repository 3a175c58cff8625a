//! Panics and wake-ups that a thread records for the engine to handle later.

use tracing::Dispatch;

/// The state that a world exchanges with the extra threads of its hosts.
#[derive(Default)]
pub(super) struct ThreadReports {
    /// The first panic on one of them.
    pub(super) panic: Option<Panic>,
    /// Their wake-ups that have yet to be applied.
    pub(super) deferred: Vec<Deferred>,
    /// The `tracing` subscriber that they install.
    pub(super) listener: Option<Dispatch>,
}

/// A panic inside a host.
pub(super) struct Panic {
    /// The message and its source location.
    pub(super) message: String,
    /// Whether the engine or an observer panicked, rather than the host's code.
    pub(super) is_in_engine: bool,
}

/// A wake-up that was requested while the engine could not be entered, typically by a waker that
/// the engine or the test called.
#[derive(Clone, Copy, Debug)]
pub(super) enum Deferred {
    /// Wakes up to `at_most` threads that wait on a futex address.
    Wake { address: usize, bits: u32, at_most: usize },
    /// Writes to an `eventfd`.
    Write { descriptor: i32 },
}

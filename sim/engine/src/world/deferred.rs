//! Panics and wake-ups that a thread records for the engine to handle later.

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

//! Panics and wake-ups that a thread records for the engine to handle later.

/// A panic inside a host.
pub(super) struct Panic {
    /// What it said, and where.
    pub(super) message: String,
    /// It was not code on the host, but the world that it asked, or somebody who looks on.
    pub(super) is_of_world: bool,
}

/// What the world, or whoever runs it, does to threads of hosts while no host can be asked: it calls a waker.
#[derive(Clone, Copy, Debug)]
pub(super) enum Later {
    /// Wakes so many at most of those who wait at an address.
    Wake { address: usize, bits: u32, at_most: usize },
    /// Writes to a counter.
    Write { descriptor: i32 },
}

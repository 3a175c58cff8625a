//! turmoil's file API over `std` and tokio, which `holdover-unchanged` redirects to the calling
//! host's disk.

pub mod blocking;
mod config;
pub mod waiting;

pub use config::{Cache, Config, Latency};

use crate::sim::{current, know, Facts};

/// The module paths that turmoil uses.
pub mod shim {
    /// Replaces `std`.
    pub mod std {
        pub use crate::fs::blocking as fs;
    }

    /// Replaces `tokio`.
    pub mod tokio {
        pub use crate::fs::waiting as fs;
    }
}

/// Passes the simulation's settings to another thread. A thread spawned on a host already has
/// access to the host's files.
#[derive(Clone, Copy)]
pub struct FsHandle(Facts);

impl FsHandle {
    /// Returns the calling host's handle.
    pub fn current() -> Self {
        Self(current())
    }

    /// Applies the settings to the calling thread.
    #[must_use]
    pub fn enter(&self) -> Self {
        know(self.0);
        *self
    }
}

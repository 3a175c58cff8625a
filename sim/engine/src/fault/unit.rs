//! The target of a freeze that affects only part of a host.

use serde::{Deserialize, Serialize};

/// The part of a host that [`Fault::FreezeOne`](super::Fault::FreezeOne) freezes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ExecutionUnit {
    /// One thread.
    Thread,
    /// One process, with all its threads.
    Process,
}

impl ExecutionUnit {
    /// Returns a phrase such as `thread 2` or `the running process`.
    pub(super) fn phrase(self, nth: Option<u32>) -> String {
        let noun = match self {
            Self::Thread => "thread",
            Self::Process => "process",
        };
        nth.map_or_else(|| format!("the running {noun}"), |nth| format!("{noun} {nth}"))
    }
}

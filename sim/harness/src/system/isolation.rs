//! The choice of the hosts that run in processes of their own.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use super::AnySystem;
use crate::world::World;

/// The hosts that are isolated, apart from those that the system's own `build` isolates.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Isolation {
    None,
    /// The user has asked for it.
    All,
    /// These hosts may share state in statics, and share no other memory.
    Chosen(BTreeSet<String>),
    /// A trial, in which each of these hosts finds out whether it needs the test's process.
    Watched(BTreeSet<String>),
}

impl AnySystem {
    /// See [`System::isolated`](super::System::isolated).
    #[must_use]
    pub fn isolated(self) -> Self {
        self.with_isolation(Isolation::All)
    }

    /// A copy whose choice is its own.
    pub(crate) fn with_isolation(mut self, isolation: Isolation) -> Self {
        self.isolation = Arc::new(OnceLock::from(isolation));
        self.caches.design_verdict = Arc::default();
        self
    }

    /// Makes the choice for this system and all its clones, unless it has been made.
    pub(crate) fn choose_isolation(&self, choose: impl FnOnce() -> Isolation) -> &Isolation {
        self.isolation.get_or_init(choose)
    }

    pub(crate) fn isolation(&self) -> &Isolation {
        self.isolation.get().unwrap_or(&Isolation::None)
    }
}

impl Isolation {
    /// Applies the choice to a world that has no hosts yet.
    pub(super) fn apply(&self, world: &mut World) {
        match self {
            Self::None => {}
            Self::All => isolate(world),
            Self::Chosen(hosts) => platform::isolate_some(world, hosts.clone(), false),
            Self::Watched(hosts) => platform::isolate_some(world, hosts.clone(), true),
        }
    }
}

pub(super) use platform::isolate;

#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
mod platform {
    pub(super) use holdover_process::isolate_some;

    pub(crate) fn isolate(world: &mut super::World) {
        holdover_process::isolate(world, holdover_process::Limits::default());
    }
}

#[cfg(not(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
)))]
mod platform {
    use super::{BTreeSet, World};

    /// No host passes the trial then.
    pub(super) fn isolate_some(_: &mut World, _: BTreeSet<String>, _: bool) {}

    pub(crate) fn isolate(_: &mut World) {
        panic!(
            "`.isolated()` needs x86-64 or aarch64 Linux with glibc; on this platform, run the hosts in-process"
        );
    }
}

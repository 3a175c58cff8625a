//! The choice of the hosts that run in processes of their own.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::AnySystem;
use crate::plan::Plan;
use crate::world::World;

/// The hosts that are isolated, apart from those that the system's own `build` isolates.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Isolation {
    None,
    /// The user has asked for it.
    All,
    /// Those of [`Plan::isolated`].
    Planned(BTreeSet<String>),
    /// A trial, in which these hosts find out whether they need the test's process.
    Watched(BTreeSet<String>),
}

/// What fresh statics have shown about the state that other tests have left.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum EarlierStatics {
    Unseen,
    /// There is some, and isolated runs check the system without it.
    Isolated,
    /// A host does more with fresh statics, but may share memory with the test on purpose.
    Unchecked,
}

/// The in-process hosts, by whether they can be isolated unasked. Both are empty if none may be.
#[derive(Default)]
pub(crate) struct TrialResult {
    pub(crate) passed: BTreeSet<String>,
    pub(crate) refused: BTreeSet<String>,
    /// Whether the hosts depend on the workload, so that there may be others.
    pub(crate) is_incomplete: bool,
}

impl TrialResult {
    pub(crate) fn covers_all_hosts(&self) -> bool {
        !self.passed.is_empty() && self.refused.is_empty() && !self.is_incomplete
    }
}

impl AnySystem {
    /// See [`System::isolated`](crate::system::System::isolated).
    #[must_use]
    pub fn isolated(mut self) -> Self {
        self.isolation = Isolation::All;
        self.caches.design_verdict = Arc::default();
        self.caches.isolation_trial = Arc::default();
        self.caches.has_statics = Arc::default();
        self.caches.is_process_spoiled = Arc::default();
        self
    }

    /// This system with the hosts of a plan isolated, so that the run's references have them too.
    pub(crate) fn isolated_as(&self, plan: &Plan) -> Cow<'_, Self> {
        if plan.isolated.is_empty() || self.isolation != Isolation::None {
            return Cow::Borrowed(self);
        }
        let mut system = self.clone();
        system.isolation = Isolation::Planned(plan.isolated.clone());
        Cow::Owned(system)
    }

    /// Whether state in statics has changed some run.
    pub(crate) fn has_statics(&self) -> bool {
        self.caches.has_statics.load(Ordering::Relaxed)
    }

    pub(crate) fn note_statics(&self) {
        self.caches.has_statics.store(true, Ordering::Relaxed);
    }

    /// Whether what earlier runs have left in this process makes even correct hosts fail in it.
    pub(crate) fn is_process_spoiled(&self) -> bool {
        self.caches.is_process_spoiled.load(Ordering::Relaxed)
    }

    /// Whether some hosts no longer run in the test's process at all, although the user has not asked for that.
    pub(crate) fn is_only_isolated_unasked(&self) -> bool {
        self.isolation == Isolation::None
            && self.is_process_spoiled()
            && self.caches.isolation_trial.get().is_some_and(|trial| !trial.passed.is_empty())
    }

    /// The mutable statics that the user's own crates define. `None` if the executable does not say.
    pub(crate) fn project_statics() -> Option<Vec<String>> {
        let crates = crate::cargo::project_crates()?;
        platform::mutable_statics(&|name| crates.iter().any(|own| own == name))
    }

    pub(crate) fn note_spoiled_process(&self) {
        self.note_statics();
        self.caches.is_process_spoiled.store(true, Ordering::Relaxed);
    }
}

impl Isolation {
    /// Applies the choice to a world that has no hosts yet.
    pub(in crate::system) fn apply(&self, world: &mut World) {
        match self {
            Self::None => {}
            Self::All => isolate(world),
            Self::Planned(hosts) => platform::isolate_some(world, hosts.clone(), false),
            Self::Watched(hosts) => platform::isolate_some(world, hosts.clone(), true),
        }
    }
}

pub(in crate::system) use platform::isolate;

#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
mod platform {
    pub(super) use holdover_process::{isolate_some, mutable_statics};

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

    pub(super) fn mutable_statics(_: &dyn Fn(&str) -> bool) -> Option<Vec<String>> {
        None
    }

    pub(crate) fn isolate(_: &mut World) {
        panic!(
            "`.isolated()` needs x86-64 or aarch64 Linux with glibc; on this platform, run the hosts in-process"
        );
    }
}

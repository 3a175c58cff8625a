//! Detection of global thread pools, whose threads end with the host that happened to start them.

use std::collections::BTreeSet;
use std::sync::{OnceLock, PoisonError, RwLock};

use super::World;
use super::caller::caller;
use super::context::{natively, try_with_current};
use crate::kernel::threads::Name;

/// The addresses on which abandoned threads were waiting. Their memory is never freed, so the
/// addresses are not reused.
static ADDRESSES: RwLock<BTreeSet<usize>> = RwLock::new(BTreeSet::new());
static FIRST_WAKER: OnceLock<String> = OnceLock::new();

pub(super) fn abandon(sleepers: impl Iterator<Item = (Name, usize)>) {
    for (_, address) in sleepers {
        natively(|| ADDRESSES.write().unwrap_or_else(PoisonError::into_inner).insert(address));
    }
}

/// Notes a wake-up that reached no live thread.
pub(super) fn missed_wake(address: usize) {
    if natively(|| ADDRESSES.read().unwrap_or_else(PoisonError::into_inner).contains(&address)) {
        natively(|| FIRST_WAKER.get_or_init(|| caller().unwrap_or_else(|| "host code".into())));
        try_with_current(|core, host| core.hosts[host].lifecycle.has_woken_orphan = true);
    }
}

impl World {
    /// Whether a host of this world has tried to wake a thread of a host that had ended.
    #[doc(hidden)]
    pub fn has_woken_orphan(&self) -> bool {
        self.core.borrow().hosts.iter().any(|host| host.lifecycle.has_woken_orphan)
    }
}

/// Whether a host in this process has ended, and left a waiting thread behind.
#[doc(hidden)]
pub fn has_orphan() -> bool {
    natively(|| !ADDRESSES.read().unwrap_or_else(PoisonError::into_inner).is_empty())
}

/// The first function in this process that tried to wake a thread of a host that had ended.
#[doc(hidden)]
pub fn orphan_waker() -> Option<&'static str> {
    FIRST_WAKER.get().map(String::as_str)
}

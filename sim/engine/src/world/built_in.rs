//! Servers that holdover itself provides, such as the stand-in for an outside API.

use super::{HostOptions, World, request};
use crate::evidence::Evidence;

impl World {
    /// Adds a host that stays in this process even if the world is isolated.
    #[doc(hidden)]
    pub fn built_in_host<F: Future<Output = ()> + 'static>(
        &mut self,
        name: &str,
        boot: impl Fn() -> F + 'static,
    ) {
        let isolator = self.isolator.take();
        self.host_with(name, HostOptions { plain_timers: false }, boot);
        self.isolator = isolator;
        self.mark_built_in(name);
    }

    /// Gives the next host that is added addresses that count as public.
    #[doc(hidden)]
    pub fn make_next_host_public(&mut self) {
        let core = &mut *self.core.borrow_mut();
        core.network.public_hosts.insert(core.hosts.len());
    }
}

/// Emits events of any types, with no fault between them.
#[doc(hidden)]
pub fn emit_evidence(events: Vec<Evidence>) {
    if !events.is_empty() {
        request::emit(events, None);
    }
}

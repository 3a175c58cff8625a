//! The record of a server's failed exits, from which the harness recognises a crash loop.

use std::time::Duration;

use super::World;
use super::restart::FailedExit;

/// A server whose latest exit was a failure.
#[doc(hidden)]
#[derive(Debug)]
#[non_exhaustive]
pub struct FailingServer<'a> {
    pub name: &'a str,
    /// Its consecutive failed exits, oldest first.
    pub exits: &'a [FailedExit],
    /// The age of its process, or zero if it is down.
    pub up_for: Duration,
}

impl World {
    /// Lets the delay between the restarts of each program grow to at least `max`.
    #[doc(hidden)]
    pub fn back_off_programs(&mut self, max: Duration) {
        for name in self.programs() {
            let core = &mut *self.core.borrow_mut();
            let host = core.host_of(&name);
            let state = &mut core.hosts[host];
            if state.client.is_none() {
                let policy = state.lifecycle.policy.unwrap_or_default();
                state.lifecycle.policy = Some(policy.backing_off_to(max));
            }
        }
    }

    /// Passes each failing server to `inspect`, and collects the results.
    #[doc(hidden)]
    pub fn failing_servers<T>(&self, inspect: impl Fn(FailingServer<'_>) -> Option<T>) -> Vec<T> {
        let core = self.core.borrow();
        let failing = core.hosts.iter().filter(|host| !host.lifecycle.failed_exits.is_empty());
        let results = failing.filter_map(|host| {
            let is_down = host.is_down() || host.lifecycle.start_ns.is_some();
            let up_ns = if is_down { 0 } else { core.now_ns - host.lifecycle.started_ns };
            let (exits, up_for) = (&host.lifecycle.failed_exits, Duration::from_nanos(up_ns));
            inspect(FailingServer { name: &host.name, exits, up_for })
        });
        results.collect()
    }
}

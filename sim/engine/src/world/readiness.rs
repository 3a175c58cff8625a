//! The order in which hosts first start.

use super::World;
use super::engine::Core;
use super::host::Workload;

/// Shown to watchers when a program has become ready, after each of its starts.
#[derive(Debug)]
#[non_exhaustive]
pub struct Ready;

impl World {
    /// Delays the first start of host `name` until `dependency` is ready. Restarts do not wait.
    ///
    /// A client is ready when it has succeeded, a [program](Self::program) when it meets its
    /// readiness condition, and any other host when it has started. An unknown or circular
    /// dependency fails the run.
    ///
    /// # Panics
    ///
    /// Panics if host `name` is unknown.
    pub fn start_after(&mut self, name: &str, dependency: &str) {
        let core = &mut *self.core.borrow_mut();
        let host = core.host_of(name);
        core.hosts[host].lifecycle.awaits.push(dependency.into());
    }
}

impl Core {
    pub(super) fn set_ready(&mut self, host: usize) {
        if self.hosts[host].client == Some(Workload::Busy) {
            return;
        }
        if self.hosts[host].is_guest && self.hosts[host].client.is_none() {
            self.show(host, &Ready);
        }
        self.hosts[host].lifecycle.was_ready = true;
        for waiting in 0..self.hosts.len() {
            if !self.hosts[waiting].lifecycle.awaits.is_empty() {
                self.mark_ready(waiting);
            }
        }
    }

    /// Whether all dependencies of a host have been ready.
    pub(super) fn may_start(&mut self, host: usize) -> bool {
        if self.hosts[host].lifecycle.awaits.is_empty() {
            return true;
        }
        if let Err(problem) = self.check_dependencies(host) {
            self.report_violation(host, "host-starts", problem);
            return false;
        }
        let mut awaits = std::mem::take(&mut self.hosts[host].lifecycle.awaits);
        awaits.retain(|name| !self.hosts[self.host_of(name)].lifecycle.was_ready);
        self.hosts[host].lifecycle.awaits = awaits;
        self.hosts[host].lifecycle.awaits.is_empty()
    }

    fn check_dependencies(&self, host: usize) -> Result<(), String> {
        let (mut reached, mut visited) = (vec![host], 0);
        while let Some(state) = reached.get(visited).map(|next| &self.hosts[*next]) {
            visited += 1;
            for name in &state.lifecycle.awaits {
                let explain = |unknown| format!("`{}` cannot start: {unknown}", state.name);
                match self.find_host(name).map_err(explain)? {
                    other if other == host => {
                        return Err(format!(
                            "`{name}` and `{}` wait for each other to start",
                            state.name
                        ));
                    }
                    other if !reached.contains(&other) => reached.push(other),
                    _ => {}
                }
            }
        }
        Ok(())
    }
}

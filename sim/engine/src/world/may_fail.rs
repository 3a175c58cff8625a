//! Clients that may fail or hang once a fault has been injected, such as ordinary tests.

use super::engine::Core;
use super::host::{Host, Workload};
use super::{Sight, World};

/// Shown just before a client goes down because its workload is [ended](World::stop_clients). That is no fault.
#[doc(hidden)]
#[non_exhaustive]
pub struct WorkloadEnded;

impl World {
    /// Lets the client `name` return an error, exit with any status or hang in a run with a fault.
    /// The run then continues, and its rules decide. Without a fault, the client must still succeed.
    ///
    /// Use this for existing tests, which rarely retry. A panic still fails the run.
    ///
    /// # Panics
    ///
    /// Panics if `name` is not a client.
    pub fn may_fail(&mut self, name: &str) {
        let core = &mut *self.core.borrow_mut();
        let host = core.host_of(name);
        assert!(core.hosts[host].client.is_some(), "`may_fail`: `{name}` is not a client");
        core.hosts[host].lifecycle.may_fail = true;
    }

    /// The clients that [may fail](Self::may_fail).
    #[doc(hidden)]
    pub fn fallible_clients(&self) -> Vec<String> {
        let core = self.core.borrow();
        let fallible = core.hosts.iter().filter(|host| host.lifecycle.may_fail);
        fallible.map(|host| host.name.to_string()).collect()
    }

    /// Says whether the program `name`, a client, does the application's work when it writes to stand-ins and
    /// stores, as in-process tests do. If not, it only prepares data or triggers work. By default, a sweep guesses.
    ///
    /// # Panics
    ///
    /// Panics if `name` is not a client.
    pub fn set_in_process(&mut self, name: &str, is_in_process: bool) {
        let core = &mut *self.core.borrow_mut();
        let host = core.host_of(name);
        assert!(core.hosts[host].client.is_some(), "`set_in_process`: `{name}` is not a client");
        core.hosts[host].lifecycle.is_in_process = Some(is_in_process);
    }

    /// The arguments of each call to [`set_in_process`](Self::set_in_process).
    #[doc(hidden)]
    pub fn in_process_declarations(&self) -> Vec<(String, bool)> {
        let declaration =
            |host: &Host| Some((host.name.to_string(), host.lifecycle.is_in_process?));
        self.core.borrow().hosts.iter().filter_map(declaration).collect()
    }

    /// Whether a client that may fail has failed, or has been stopped.
    #[doc(hidden)]
    pub fn has_failed_client(&self) -> bool {
        self.core.borrow().hosts.iter().any(|host| host.lifecycle.has_failed)
    }

    /// The names of those clients.
    #[doc(hidden)]
    pub fn failed_clients(&self) -> Vec<String> {
        let core = self.core.borrow();
        let failed = core.hosts.iter().filter(|host| host.lifecycle.has_failed);
        failed.map(|host| host.name.to_string()).collect()
    }

    /// Whether each client may fail or only prepares for another host. Call this before the run.
    #[doc(hidden)]
    pub fn ignores_client_results(&self) -> bool {
        let hosts = &self.core.borrow().hosts;
        let is_awaited = |host: &Host| {
            hosts.iter().flat_map(|other| &other.lifecycle.awaits).any(|name| **name == *host.name)
        };
        let mut clients = hosts.iter().filter(|host| host.is_busy_client());
        hosts.iter().any(|host| host.lifecycle.may_fail)
            && clients.all(|host| host.lifecycle.may_fail || is_awaited(host))
    }

    /// Kills the running clients that may fail, as a CI job's timeout would. Returns whether there
    /// were any.
    #[doc(hidden)]
    pub fn stop_hung_clients(&mut self) -> bool {
        let mut core = self.core.borrow_mut();
        let is_hung = |host: &usize| {
            let state = &core.hosts[*host];
            // A client that has never started waits for another host, which is the failure.
            state.is_busy_client() && state.lifecycle.awaits.is_empty() && core.tolerates(*host)
        };
        let hung: Vec<_> = (0..core.hosts.len()).filter(is_hung).collect();
        for &host in &hung {
            core.stop_client(host);
            core.hosts[host].lifecycle.has_failed = true;
            core.set_ready(host);
        }
        drop(core);
        self.drop_crashed();
        !hung.is_empty()
    }

    /// Ends the workload here. The clients have not failed, and the hosts that wait for them never start.
    #[doc(hidden)]
    pub fn stop_clients(&mut self) {
        let mut core = self.core.borrow_mut();
        for host in 0..core.hosts.len() {
            if core.hosts[host].is_busy_client() {
                let at_ns = core.now_ns;
                let name = core.hosts[host].name.to_string();
                core.observers.see(&Sight::Shown { at_ns, host: &name, what: &WorkloadEnded });
                core.stop_client(host);
            }
        }
        drop(core);
        self.drop_crashed();
    }
}

impl Core {
    fn stop_client(&mut self, host: usize) {
        self.kill(host);
        self.hosts[host].lifecycle.restart_ns = None;
        self.hosts[host].client = Some(Workload::Done);
    }

    /// Whether the run continues if this client fails now.
    pub(super) fn tolerates(&self, host: usize) -> bool {
        self.hosts[host].lifecycle.may_fail && !self.history.fired.is_empty()
    }
}

//! Dropping the processes of crashed hosts, and of all hosts when the world ends.

use super::context;
use super::deferred::Panic;
use super::process::Process;
use super::{RunEnd, World, machine, threads};
use crate::kernel::descriptor::Descriptors;

impl World {
    /// Drops the processes of hosts that have crashed, were killed or have exited.
    pub(super) fn drop_crashed(&mut self) {
        // This follows every fault, before a program runs again or is dropped.
        self.locate_stopped_programs();
        if !self.core.borrow().scheduler.crashed.is_empty() {
            self.drop_crashed_processes();
        }
    }

    #[cold]
    fn drop_crashed_processes(&mut self) {
        loop {
            let Some(host) = self.core.borrow_mut().scheduler.crashed.pop() else { return };
            self.stop_guest(host);
            self.core.borrow_mut().stop_collecting_events(host);
            // A host can also crash while it is down.
            if let Some(process) = self.machines[host].process.take() {
                // tokio drops tasks in an order that differs between runs, and after a kill the
                // peers would see it. So destructors do not get to close the sockets.
                let is_killed = self.core.borrow().hosts[host].lifecycle.is_unreaped;
                let open = is_killed.then(|| self.core.borrow_mut().sockets(host).take());
                self.drop_process(host, process);
                if let Some(open) = open {
                    *self.core.borrow_mut().sockets(host) = open;
                }
            }
            let mut core = self.core.borrow_mut();
            core.release_sockets(host);
            core.hosts[host].descriptors = Descriptors::of(host);
            core.forget_process(host);
            core.resolve_interrupted_sync(host);
        }
    }

    /// Drops a process within its host's context, so that its destructors' calls stay simulated.
    fn drop_process(&self, host: usize, process: Process) {
        {
            // These keep the runtime's descriptors open, which have to be closed on their host.
            let core = &mut *self.core.borrow_mut();
            core.hosts[host].process = None;
            core.scheduler.set_runtime(host, None);
        }
        let _host = context::enter(&self.core, host);
        process.end();
        threads::end(&self.core, host);
        let mut core = self.core.borrow_mut();
        let panic = context::take_panic().or(core.thread_reports.panic.take());
        if let Some(Panic { message, is_in_engine: true }) = panic {
            core.ending.broken =
                Some(RunEnd::Panicked { host: core.hosts[host].name.to_string(), message });
        }
    }
}

impl Drop for World {
    fn drop(&mut self) {
        let _watched = self.pulse().watch();
        // The run is over, so events from destructors must not be observed.
        self.core.borrow_mut().observers.clear();
        for host in 0..self.machines.len() {
            if let Some(process) = self.machines[host].process.take() {
                self.drop_process(host, process);
            }
        }
        if self.thread_claim.is_some() {
            machine::finish_thread();
        }
        machine::unseed_thread();
    }
}

//! The main loop: advance to the next event, then run each affected host until it is idle.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use rand_core::Rng as _;

use super::budget::Exceeded;
use super::context::{self, ThreadClaim};
use super::engine::Core;
use super::process::Process;
use super::{RunEnd, World, listener, machine, nanoseconds, threads};

impl World {
    /// Runs for `duration` of simulated time, unless the run ends earlier. Call it again to
    /// continue.
    pub fn run_for(&mut self, duration: Duration) -> RunEnd {
        let now_ns = self.core.borrow().now_ns;
        self.run_until_ns(now_ns.saturating_add(nanoseconds(duration)))
    }

    /// Like [`run_for`](Self::run_for), but the time also passes if the world is idle.
    #[doc(hidden)]
    pub fn wait_for(&mut self, duration: Duration) -> RunEnd {
        let until_ns = self.core.borrow().now_ns.saturating_add(nanoseconds(duration));
        // A timer check has no effect unless a timer is due.
        self.core
            .borrow_mut()
            .queue
            .push(until_ns, super::engine::ScheduledEvent::Timers { host: 0 });
        self.run_until_ns(until_ns)
    }

    /// Runs until `at` since the start, unless the run ends earlier.
    pub fn run_until(&mut self, at: Duration) -> RunEnd {
        self.run_until_ns(nanoseconds(at))
    }

    /// Lowers the configured step limit.
    pub fn limit_steps(&mut self, steps_max: u64) {
        self.config.steps_max = self.config.steps_max.min(steps_max);
    }

    pub(super) fn run_until_ns(&mut self, deadline_ns: u64) -> RunEnd {
        let _watched = self.pulse().watch();
        if self.thread_claim.is_none() {
            self.thread_claim = Some(ThreadClaim::claim());
            machine::prepare_thread(Some(self.core.borrow().seed));
        }
        let core = Rc::clone(&self.core);
        let (listener, _guard) = listener::listen();
        core.borrow_mut().thread_reports.listener = Some(listener);
        core.borrow_mut().start();
        core.borrow_mut().ending.stopped = false;
        if let Some(reason) = super::interposer::refusal()
            && let Some(host) = self.in_process_hosts().into_iter().next()
        {
            return RunEnd::Broken {
                host,
                rule: "all-is-simulated".into(),
                explanation: reason.into(),
            };
        }
        loop {
            if let Some(end) = self.settle() {
                return end;
            }
            let batch = {
                let mut core = core.borrow_mut();
                let Some(batch) = core.queue.next() else { return RunEnd::Idle };
                if let Some(halted) = core.halt_before(batch.at_ns.min(deadline_ns)) {
                    return halted;
                }
                if batch.at_ns > deadline_ns {
                    core.now_ns = core.now_ns.max(deadline_ns);
                    return RunEnd::Deadline;
                }
                if let Some(exceeded) = core.check_budgets(&self.config) {
                    return end_of(&core, &exceeded);
                }
                core.now_ns = batch.at_ns;
                batch
            };
            while core.borrow_mut().handle_next_event(batch) {
                // Before the next event, which may be a restart at the same instant.
                self.drop_crashed();
            }
        }
    }

    /// Runs hosts until all are idle at this instant.
    fn settle(&mut self) -> Option<RunEnd> {
        loop {
            self.drop_crashed();
            let mut core = self.core.borrow_mut();
            core.apply_deferred();
            if core.ending.broken.is_some() {
                return core.ending.broken.take();
            }
            if core.ending.stopped {
                return Some(RunEnd::Stopped);
            }
            if core.scheduler.is_empty() {
                if !core.scheduler.take_has_run() && core.egress.unsent.is_empty() {
                    return None;
                }
                core.flush();
                core.mark_woken();
                continue;
            }
            if let Some(exceeded) = core.check_budgets(&self.config) {
                return Some(end_of(&core, &exceeded));
            }
            let Core { scheduler, hosts, .. } = &mut *core;
            let next = scheduler.pop(hosts);
            drop(core);
            if let Some(host) = next {
                let end = self.run_host(host);
                self.core.borrow_mut().report_disk(host);
                if end.is_some() {
                    return end;
                }
            }
        }
    }

    /// Runs a host until it is idle at this instant. Returns `Some` if that ends the run.
    fn run_host(&mut self, host: usize) -> Option<RunEnd> {
        self.pulse.enter(host);
        let machine = &mut self.machines[host];
        let boots = machine.process.is_none();
        if boots && !self.core.borrow_mut().may_start(host) {
            return None;
        }
        if machine.guest.is_some() {
            if self.core.borrow_mut().is_start_due(host) {
                self.run_guest(host);
            }
            return None;
        }
        let is_main_frozen = self.core.borrow().is_thread_frozen(host);
        if boots && is_main_frozen {
            return None;
        }
        if boots {
            let (seed, monotonic_ns) = {
                let mut core = self.core.borrow_mut();
                let now_ns = core.now_ns;
                core.hosts[host].record_boot(now_ns);
                core.set_ready(host);
                (core.stream_of(host, "select").next_u64(), core.monotonic_ns(host))
            };
            let view = {
                // The runtime reads the host's clock when it is created.
                let _host = context::enter(&self.core, host);
                let process = Process::start(Arc::clone(&self.pulse), seed.to_le_bytes());
                machine.process.insert(process).view(monotonic_ns)
            };
            let core = &mut *self.core.borrow_mut();
            core.hosts[host].process = Some(view);
            core.scheduler.set_runtime(host, machine.process.as_ref().map(Process::metrics));
        }
        let (polls_max, advance, plain_timers);
        let process = {
            let mut core = self.core.borrow_mut();
            core.scheduler.enter(host);
            let now_ns = core.now_ns;
            let process = machine.process.as_ref().expect("the process has been started");
            polls_max = self
                .config
                .polls_at_instant_max
                .saturating_sub(core.hosts[host].poll_counts.at(now_ns));
            advance = (!is_main_frozen).then(|| core.enter_runtime(host));
            plain_timers = core.hosts[host].plain_timers;
            process
        };
        let polls = {
            let _host = context::enter(&self.core, host);
            let boot = boots.then_some(&machine.boot);
            let polls =
                advance.map_or(0, |advance| process.run(advance, boot, plain_timers, polls_max));
            let left = polls_max.saturating_sub(polls);
            polls + threads::take_turns(&self.core, host, left, &self.pulse)
        };
        let mut core = self.core.borrow_mut();
        core.scheduler.leave(polls > 0);
        core.note_sockets(host);
        if core.ending.stopped || polls >= polls_max {
            // It was interrupted, and must continue if the run resumes.
            core.mark_ready_unthrottled(host);
        }
        let now_ns = core.now_ns;
        let state = &mut core.hosts[host];
        state.poll_counts.add(now_ns, polls);
        let panic = context::take_panic().or(core.thread_reports.panic.take());
        let state = &mut core.hosts[host];
        let name = || state.name.to_string();
        // A task's panic after its host has crashed does not count.
        if let Some(panic) = panic.filter(|panic| panic.is_in_engine || !state.is_down()) {
            return Some(RunEnd::Panicked { host: name(), message: panic.message });
        }
        (polls >= polls_max && !state.is_down()).then(|| RunEnd::Stuck { host: name() })
    }
}

fn end_of(core: &Core, exceeded: &Exceeded) -> RunEnd {
    let name = |host: usize| core.hosts[host].name.to_string();
    match *exceeded {
        Exceeded::Steps { host } => RunEnd::OutOfSteps { host: name(host) },
        Exceeded::Memory { host } => RunEnd::OutOfMemory { host: name(host) },
    }
}

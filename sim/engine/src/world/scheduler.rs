//! The run queue: the hosts to run at the current instant, and the one that is running.

use std::collections::VecDeque;
use std::mem;

use tokio::runtime::RuntimeMetrics;

use super::host::Host;

#[derive(Default)]
pub(super) struct Scheduler {
    pub(super) has_started: bool,
    /// The number of events handled and hosts run.
    pub(super) steps: u64,
    /// The step count at which memory is next measured.
    pub(super) memory_counted_at: u64,
    /// The hosts whose dead process has yet to be dropped.
    pub(super) crashed: Vec<usize>,
    /// The metrics of each host's runtime. They are stored contiguously because all are checked
    /// after each instant.
    runtimes: Vec<Option<RuntimeMetrics>>,
    ready: VecDeque<usize>,
    running: Option<usize>,
    /// Whether code has run that may have woken other hosts through shared memory.
    has_run: bool,
    is_ticking: bool,
}

impl Scheduler {
    pub(super) fn add_host(&mut self) {
        self.runtimes.push(None);
    }

    pub(super) fn set_runtime(&mut self, host: usize, runtime: Option<RuntimeMetrics>) {
        self.runtimes[host] = runtime;
    }

    /// Returns `true` once, after the start, when the caller must schedule the first tick.
    pub(super) fn start_ticking(&mut self) -> bool {
        self.has_started && !mem::replace(&mut self.is_ticking, true)
    }

    /// Queues a host, unless it is already queued or cannot run.
    pub(super) fn push(&mut self, hosts: &mut [Host], host: usize) {
        let state = &mut hosts[host];
        if !state.ready && state.can_run() {
            state.ready = true;
            self.ready.push_back(host);
        }
    }

    /// Takes the first queued host that can still run.
    pub(super) fn pop(&mut self, hosts: &mut [Host]) -> Option<usize> {
        while let Some(host) = self.ready.pop_front() {
            hosts[host].ready = false;
            if hosts[host].can_run() {
                return Some(host);
            }
        }
        None
    }

    pub(super) fn is_empty(&self) -> bool {
        self.ready.is_empty()
    }

    /// The host whose code is running.
    pub(super) fn running(&self) -> Option<usize> {
        self.running
    }

    pub(super) fn enter(&mut self, host: usize) {
        self.steps += 1;
        self.running = Some(host);
    }

    /// Ends a host's run. One that has executed no code cannot have woken another host.
    pub(super) fn leave(&mut self, has_run: bool) {
        self.running = None;
        self.has_run |= has_run;
    }

    /// Returns whether any code has run since the previous call.
    pub(super) fn take_has_run(&mut self) -> bool {
        mem::take(&mut self.has_run)
    }

    /// Whether a task of a host was woken from outside since the host last ran.
    ///
    /// A wake-up from outside a runtime goes through its global queue, so the depth shows whether
    /// running the host could have any effect. Most bare acknowledgements wake no task, which saves
    /// a run.
    pub(super) fn was_woken(&self, host: usize) -> bool {
        self.runtimes[host].as_ref().is_some_and(|runtime| runtime.global_queue_depth() > 0)
    }

    pub(super) fn was_any_woken(&self) -> bool {
        self.runtimes.iter().flatten().map(RuntimeMetrics::global_queue_depth).sum::<usize>() > 0
    }
}

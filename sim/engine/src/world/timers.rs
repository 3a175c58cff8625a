//! Reading hosts' clocks and scheduling their deadlines.

use std::task::Waker;
use std::time::Duration;

use holdover_events::lease::Timestamp;
use tokio::time::Instant;

use super::engine::{Core, ScheduledEvent};
use super::host::{Host, TimerId};
use super::nanoseconds;
use super::sight::see;
use super::tap::Tapped;
use crate::fault::Fault;

impl Core {
    /// Wakes `waker` when the host's clock reaches `deadline`. Returns `None` if it already has.
    pub(crate) fn register_timer(
        &mut self,
        host: usize,
        deadline: Instant,
        waker: &Waker,
    ) -> Option<TimerId> {
        let state = &mut self.hosts[host];
        let deadline_ns = state.process.as_ref()?.clock.monotonic_ns(deadline);
        let now_ns = state.clock.monotonic_ns(self.now_ns);
        if deadline_ns <= now_ns {
            return None;
        }
        see!(self, host, Waits, for_ns: deadline_ns - now_ns);
        let state = &mut self.hosts[host];
        let id = state.timers.insert(deadline_ns, waker.clone());
        self.schedule_timers(host);
        Some(id)
    }

    /// Replaces the waker of a timer. Returns `false` if the timer is due.
    pub(crate) fn keep_timer(&mut self, host: usize, id: TimerId, waker: &Waker) -> bool {
        let state = &mut self.hosts[host];
        let waits = id.0 > state.clock.monotonic_ns(self.now_ns);
        if waits {
            state.timers.replace_waker(id, waker);
        }
        waits
    }

    pub(crate) fn cancel_timer(&mut self, host: usize, id: TimerId) {
        self.hosts[host].timers.remove(id);
    }

    pub(crate) fn wall_clock(&self, host: usize) -> Timestamp {
        self.hosts[host].clock.wall(self.settings.start_unix_ns, self.local_ns(host))
    }

    pub(super) fn monotonic_ns(&self, host: usize) -> u64 {
        self.hosts[host].clock.monotonic_ns(self.local_ns(host))
    }

    /// The host's `CLOCK_MONOTONIC`.
    pub(super) fn uptime(&self, host: usize) -> Duration {
        self.hosts[host].clock.uptime(self.local_ns(host))
    }

    /// The host's `CLOCK_BOOTTIME`.
    pub(super) fn boot_time(&self, host: usize) -> Duration {
        self.hosts[host].clock.boot_time(self.local_ns(host))
    }

    /// The world time as a host's process sees it, which is ahead after a blocking sleep.
    pub(super) fn local_ns(&self, host: usize) -> u64 {
        self.now_ns.max(self.hosts[host].blocked_until_ns)
    }

    /// Blocks a process for `for_ns`.
    pub(super) fn block_process(&mut self, host: usize, for_ns: u64) {
        self.block_process_until(host, self.local_ns(host).saturating_add(for_ns));
    }

    /// Blocks a process until `until_ns`. Its clocks advance at once, and it freezes at its next
    /// await.
    pub(super) fn block_process_until(&mut self, host: usize, until_ns: u64) {
        self.hosts[host].blocked_until_ns = until_ns;
        if self.hosts[host].suspended_from.is_some() {
            self.hosts[host].clock.mark_suspension(until_ns);
        }
        let lasts_us = (until_ns - self.now_ns).div_ceil(1_000);
        self.flush();
        if self.freeze(host) {
            let host = self.hosts[host].name.to_string();
            self.activate_derived(Fault::Freeze { host, for_us: lasts_us });
        }
    }

    pub(super) fn timers_due(&mut self, host: usize) {
        if !self.hosts[host].can_run() {
            return; // They fire when it runs again.
        }
        let state = &mut self.hosts[host];
        let monotonic_ns = state.clock.monotonic_ns(self.now_ns);
        state.timers.fire(monotonic_ns);
        if state.timers.take_park_timeout(monotonic_ns) || self.is_runnable(host) {
            self.mark_ready(host);
        }
        self.schedule_timers(host);
    }

    /// Parks a host's runtime for up to `at_most`, and ends its turn.
    pub(super) fn park_runtime(&mut self, host: usize, at_most: Option<Duration>) {
        if let Some(timeout) = at_most.filter(|_| !self.hosts[host].is_guest) {
            self.observers
                .taps
                .report(|| Tapped::RuntimeWait { host: self.hosts[host].name.clone(), timeout });
        }
        let until_ns =
            at_most.map(|time| self.monotonic_ns(host).saturating_add(nanoseconds(time)));
        self.hosts[host].timers.parked_until_ns = until_ns;
        self.schedule_timers(host);
        if let Some(process) = &self.hosts[host].process {
            process.idle.end_run();
        }
    }

    /// Reports the calling thread's deadline to taps.
    pub(super) fn note_thread_wait(&mut self, host: usize, until_ns: u64) {
        /// The time for which an idle thread of tokio's blocking pool waits for work.
        const KEEP_ALIVE: Duration = Duration::from_secs(10);
        if self.observers.taps.senders.is_empty() {
            return;
        }
        let timeout = Duration::from_nanos(until_ns.saturating_sub(self.monotonic_ns(host)));
        let is_idle_pool = timeout == KEEP_ALIVE
            && tokio::runtime::Handle::try_current().is_ok()
            && tokio::task::try_id().is_none();
        let Host { name, threads, .. } = &self.hosts[host];
        if !is_idle_pool {
            self.observers.taps.report(|| Tapped::ThreadWait {
                host: name.clone(),
                timeout,
                is_main: threads.is_main_running(),
            });
        }
    }

    pub(super) fn schedule_timers(&mut self, host: usize) {
        let now_ns = self.monotonic_ns(host);
        let Host { timers, threads, clock, .. } = &mut self.hosts[host];
        // A thread whose deadline has passed runs now, and needs no entry.
        let deadlines = timers.earliest_ns().into_iter().chain(threads.earliest_ns(now_ns));
        let Some(earliest_ns) = deadlines.min() else { return };
        let earliest_ns = clock.world_ns(earliest_ns);
        if timers.scheduled_ns.is_none_or(|scheduled_ns| earliest_ns < scheduled_ns) {
            timers.scheduled_ns = Some(earliest_ns);
            self.queue.push(earliest_ns, ScheduledEvent::Timers { host });
        }
    }
}

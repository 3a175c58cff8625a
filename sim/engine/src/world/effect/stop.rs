//! Kills, terminations and exits: the end of a process on a machine that stays up.

use std::time::Duration;

use super::{Core, ScheduledEvent};
use crate::fault::{FOR_EVER_US, Fault};
use crate::kernel::packet::{Packet, Payload, Signal};
use crate::world::host::{GracePeriod, Workload};
use crate::world::nanoseconds;
use crate::world::restart::FailedExit;

/// Threads that wait for `SIGTERM` sleep on this address, which no real futex can have.
pub(in crate::world) const SIGTERM_ADDRESS: usize = 1;

/// Shown to watchers when a process installs a handler, so that the search can target its host.
#[doc(hidden)]
#[derive(Debug)]
pub struct SigtermHandled;

/// Shown to watchers when a process ends at its own request, with its exit status.
#[derive(Debug)]
#[doc(hidden)]
pub struct ProcessExit(pub i32);

impl Core {
    /// Ends the process. Returns `false` if there is none.
    pub(in crate::world) fn kill(&mut self, host: usize) -> bool {
        if self.hosts[host].is_down() {
            return false;
        }
        let unsent = self.end_process(host);
        let state = &mut self.hosts[host];
        state.disk.process_killed();
        state.lifecycle.has_ended = true;
        state.lifecycle.is_unreaped = true;
        for (to, packet) in unsent {
            self.dispatch((host, to), packet);
        }
        true
    }

    /// Starts a new process after a kill or an exit.
    pub(super) fn respawn(&mut self, host: usize) {
        if std::mem::take(&mut self.hosts[host].lifecycle.has_ended) {
            self.come_up(host);
        }
    }

    /// Releases the sockets of a process that has been dropped.
    pub(in crate::world) fn release_sockets(&mut self, host: usize) {
        if self.hosts[host].lifecycle.is_unreaped {
            self.hosts[host].sockets.close_all();
            self.note_sockets(host);
            self.flush();
            self.hosts[host].lifecycle.is_unreaped = false;
        } else {
            self.hosts[host].sockets.lose_power();
        }
    }

    /// Returns the part of a packet that leaves its host now, if any.
    ///
    /// A killed in-process host still runs its destructors and the rest of its poll. Their data must
    /// not leave, but the kernel's closes and resets do.
    pub(in crate::world) fn screen(
        &mut self,
        (from, to): (usize, usize),
        mut packet: Packet,
    ) -> Option<Packet> {
        let state = &self.hosts[from];
        if !state.has_power() {
            return None;
        }
        if !state.lifecycle.is_unreaped {
            return self.unless_held((from, to), packet);
        }
        if let Payload::Segment(segment) = &mut packet.payload
            && let Signal::Data { bytes, is_last: true } = &mut segment.signal
        {
            bytes.clear();
            return Some(packet);
        }
        (!packet.is_from_process()).then_some(packet)
    }

    /// Sends `SIGTERM`. Returns `false` if the process is dead or already in a grace period.
    pub(super) fn terminate(&mut self, host: usize, grace_us: u64, restart_after_us: u64) -> bool {
        let state = &mut self.hosts[host];
        if state.is_down() || state.lifecycle.sigterm.grace.is_some() {
            return false;
        }
        let sigterm = &mut state.lifecycle.sigterm;
        if !sigterm.is_handled {
            self.kill_for(host, restart_after_us);
            return true;
        }
        let ends_ns = (grace_us != FOR_EVER_US)
            .then(|| self.now_ns.saturating_add(grace_us.saturating_mul(1_000)));
        sigterm.grace = Some(GracePeriod { ends_ns, restart_after_us });
        sigterm.is_pending = true;
        for waker in sigterm.waiting.drain(..) {
            waker.wake();
        }
        state.threads.wake(SIGTERM_ADDRESS, !0, 1);
        if let Some(ends_ns) = ends_ns {
            self.queue.push(ends_ns, ScheduledEvent::Supervise { host });
        }
        self.mark_ready(host);
        true
    }

    /// Selects the version of later starts, and terminates the process if it has started.
    pub(super) fn deploy(
        &mut self,
        host: usize,
        is_upgrade: bool,
        grace_us: u64,
        restart_after_us: u64,
    ) {
        let state = &mut self.hosts[host];
        state.lifecycle.is_upgraded = is_upgrade;
        if !state.is_guest || state.lifecycle.has_guest_process {
            self.terminate(host, grace_us, restart_after_us);
        }
    }

    fn kill_for(&mut self, host: usize, restart_after_us: u64) {
        self.kill(host);
        self.activate_derived(Fault::Kill {
            host: self.hosts[host].name.to_string(),
            restart_after_us,
        });
    }

    /// From now on `SIGTERM` is left pending for this process instead of killing it.
    pub(in crate::world) fn handle_sigterm(&mut self, host: usize) {
        let state = &mut self.hosts[host];
        if !state.is_down() && !std::mem::replace(&mut state.lifecycle.sigterm.is_handled, true) {
            self.show(host, &SigtermHandled);
        }
    }

    /// Returns `true` once for each `SIGTERM` that was sent to the process.
    pub(in crate::world) fn take_sigterm(&mut self, host: usize) -> bool {
        std::mem::take(&mut self.hosts[host].lifecycle.sigterm.is_pending)
    }

    /// Lets grace periods run out, because a shorter one would be a kill that no plan contains. The
    /// downtime after them is cancelled.
    pub(super) fn heal_terminations(&mut self) {
        for (host, state) in self.hosts.iter_mut().enumerate() {
            let Some(grace) = &mut state.lifecycle.sigterm.grace else { continue };
            grace.restart_after_us = 0;
            if grace.ends_ns.is_none() {
                grace.ends_ns = Some(self.now_ns);
                self.queue.push(self.now_ns, ScheduledEvent::Supervise { host });
            }
        }
    }

    /// Performs the kill, deferred exit or restart that is due, if any.
    pub(in crate::world) fn supervise(&mut self, host: usize) {
        self.flush();
        let lifecycle = &mut self.hosts[host].lifecycle;
        if let Some(grace) = lifecycle.sigterm.grace
            && grace.ends_ns == Some(self.now_ns)
        {
            self.kill_for(host, grace.restart_after_us);
        } else if let Some(status) = lifecycle.exit_at_thaw.take() {
            self.exit(host, status);
        } else if lifecycle.restart_ns.take_if(|at_ns| *at_ns == self.now_ns).is_some() {
            self.respawn(host);
        }
    }

    /// Whether the end of the main task is an exit.
    pub(in crate::world) fn exits_with_main(&self, host: usize) -> bool {
        let lifecycle = &self.hosts[host].lifecycle;
        lifecycle.policy.is_some() || lifecycle.sigterm.grace.is_some()
    }

    /// Ends a process at its own request, after sending the data that it has written.
    pub(in crate::world) fn exit(&mut self, host: usize, status: i32) {
        self.flush();
        let state = &mut self.hosts[host];
        if state.is_down() {
            return;
        }
        if state.frozen > 0 || state.partial_freezes.iter().any(|freeze| !freeze.outbox.is_empty())
        {
            state.lifecycle.exit_at_thaw.get_or_insert(status);
            return;
        }
        self.show(host, &ProcessExit(status));
        let state = &mut self.hosts[host];
        if let Some(grace) = state.lifecycle.sigterm.grace {
            return self.kill_for(host, grace.restart_after_us);
        }
        let policy = state.lifecycle.policy;
        let is_retried = status != 0 && policy.is_some_and(|policy| policy.restarts(status));
        if state.client.is_some() && !is_retried {
            self.client_ends(host, (status != 0).then(|| format!("exit status {status}")));
            self.kill(host);
            self.hosts[host].client = Some(Workload::Done);
            return;
        }
        self.kill(host);
        let policy = self.with_backoff(host, policy.unwrap_or_default());
        let is_server = self.hosts[host].client.is_none();
        let lifecycle = &mut self.hosts[host].lifecycle;
        let ran_for = Duration::from_nanos(self.now_ns - lifecycle.started_ns);
        if is_server && status != 0 && policy.restarts(status) {
            let (at, error) = (Duration::from_nanos(self.now_ns), lifecycle.main_error.take());
            lifecycle.failed_exits.push(FailedExit { at, ran_for, status, error });
        } else {
            lifecycle.failed_exits.clear();
        }
        if policy.restarts(status) {
            lifecycle.restart_delay = policy.next_delay(lifecycle.restart_delay, ran_for);
            let at_ns = self.now_ns.saturating_add(nanoseconds(lifecycle.restart_delay));
            lifecycle.restart_ns = Some(at_ns);
            self.queue.push(at_ns, ScheduledEvent::Supervise { host });
        }
    }
}

//! The effects of faults: how each one begins and ends.
//!
//! A new kind of fault needs an arm in [`Core::begin`] and one in [`Core::end`]. Faults of one kind
//! may overlap, so active faults are counted rather than flagged.

mod blocking_freeze;
mod by_hand;
mod copy;
mod crash_loop;
mod freeze_one;
mod hold;
mod message;
mod network;
mod proxy;
mod stall;
mod stop;
mod suspend;
mod throttle;
mod unused;

use super::active::{Active, Cause, State};
use super::clock::capped_ns;
use super::engine::{Core, ScheduledEvent};
use super::host::{Sigterm, Workload};
use super::link::remove_one;
use super::network::{Half, Loss};
use super::queue::Last;
use super::record::FiredFault;
use super::sight::{Sight, see};
use crate::fault::{Cut, FOR_EVER_US, Fault, GoneFault};
use crate::kernel::packet::Packet;
pub use copy::RecordedRequest;
pub(crate) use stall::StallId;
pub(super) use stop::SIGTERM_ADDRESS;
pub use stop::{ProcessExit, SigtermHandled};
pub use unused::UnusedFault;

/// The duration of a fault. `None` if it is instantaneous, waits for a target or never ends.
fn lasts_us(fault: &Fault) -> Option<u64> {
    match *fault {
        Fault::Freeze { for_us, .. }
        | Fault::Crash { restart_after_us: for_us, .. }
        | Fault::CrashLoop { down_us: for_us, .. }
        | Fault::ClockDrift { for_us, .. }
        | Fault::Partition { for_us, .. }
        | Fault::PartitionOneWay { for_us, .. }
        | Fault::PartitionGroups { for_us, .. }
        | Fault::Delay { for_us, .. }
        | Fault::SlowLink { for_us, .. }
        | Fault::LoseDatagrams { for_us, .. }
        | Fault::DuplicateDatagrams { for_us, .. }
        | Fault::ReorderDatagrams { for_us, .. }
        | Fault::Kill { restart_after_us: for_us, .. }
        | Fault::Suspend { for_us, .. }
        | Fault::FreezeOne { for_us, .. }
        | Fault::ShortReads { for_us, .. }
        | Fault::ShortWrites { for_us, .. }
        | Fault::DnsFailure { for_us, .. }
        | Fault::DnsDelay { for_us, .. }
        | Fault::Throttle { for_us, .. } => Some(for_us),
        Fault::Disk(ref fault) => Some(fault.lasts_us()),
        Fault::Proxy(_) => fault.as_outage().map(|outage| outage.for_us),
        Fault::Stall { .. }
        | Fault::Terminate { .. }
        | Fault::Upgrade { .. }
        | Fault::Rollback { .. }
        | Fault::ClockStep { .. }
        | Fault::LoseRequest { .. }
        | Fault::LoseResponse { .. }
        | Fault::Late { .. }
        | Fault::Reset { .. }
        | Fault::LoseMessage { .. }
        | Fault::Redeliver { .. }
        | Fault::Gone(_) => None,
    }
}

impl Core {
    /// Injects a planned fault.
    pub(super) fn inject(&mut self, plan_index: usize) {
        // Data written before the fault must leave first.
        self.flush();
        self.inject_unflushed(plan_index);
    }

    /// Like [`inject`](Self::inject), for use during a flush.
    pub(super) fn inject_unflushed(&mut self, plan_index: usize) {
        self.apply_fault(self.plans.planned[plan_index].fault.clone(), Cause::Plan(plan_index));
    }

    /// Records and applies a fault, planned or not.
    fn apply_fault(&mut self, fault: Fault, cause: Cause) {
        let (plan_index, host) = match cause {
            Cause::Plan(plan_index) => (Some(plan_index), None),
            Cause::Host(host) => (None, Some(host)),
            Cause::Other => (None, None),
        };
        let (at_ns, after_events) = (self.now_ns, self.history.records.len() as u64);
        let fired = FiredFault { at_ns, after_events, plan_index, fault: fault.clone() };
        self.history.digest.fault(host, &fired);
        self.history.fired.push(fired);
        self.locate_fault(&fault, plan_index);
        self.halt_after_fault();
        let traffic = self.traffic_under(&fault);
        if self.begin(&fault, cause) {
            self.observers.see(&Sight::Struck { at_ns: self.now_ns, fault: &fault });
            if let Some(lasts_us) = lasts_us(&fault) {
                let is_manual = plan_index.is_some_and(|index| self.plans.is_by_hand(index));
                let id = self.faults.activate(fault, State::Plain, cause, self.now_ns);
                self.faults.earlier_traffic.extend(traffic.map(|count| (id, count)));
                self.schedule_end(id, lasts_us, is_manual);
            }
        }
    }

    /// Registers a derived fault that is already in effect, and schedules its end.
    pub(super) fn activate_derived(&mut self, fault: Fault) {
        if let Some(lasts_us) = lasts_us(&fault) {
            self.activate_for(fault, State::Plain, lasts_us);
        }
    }

    /// Registers an active fault that ends after `for_us`.
    fn activate_for(&mut self, fault: Fault, state: State, for_us: u64) -> u64 {
        let id = self.faults.activate(fault, state, Cause::Other, self.now_ns);
        self.schedule_end(id, for_us, false);
        id
    }

    fn schedule_end(&mut self, id: u64, for_us: u64, is_manual: bool) {
        if for_us == FOR_EVER_US {
            return;
        }
        let ends_ns = self.now_ns.saturating_add(for_us.saturating_mul(1_000));
        let event = ScheduledEvent::FaultEnds { id };
        if is_manual {
            self.queue.push_last(ends_ns, Last::Ends, event);
        } else {
            self.queue.push(ends_ns, event);
        }
    }

    pub(super) fn end_fault(&mut self, id: u64) {
        let Some(active) = self.faults.deactivate(id, self.now_ns) else { return };
        self.end(&active);
        self.observers.see(&Sight::Ended { at_ns: self.now_ns, fault: &active.fault });
        if let Fault::CrashLoop { .. } = active.fault {
            self.continue_crash_loop(active.fault, matches!(active.state, State::BetweenCrashes));
        }
    }

    /// Ends all faults except permanent ones, and cancels those that are still armed.
    pub(super) fn heal(&mut self) {
        if !self.egress.unsent.is_empty() {
            self.flush();
        }
        self.plans.cancel_all();
        self.show_armed_as_unused();
        self.faults.disarm(self.now_ns);
        self.network.losses.clear();
        self.network.late.clear();
        self.network.proxies.armed.clear();
        self.network.proxies.aimed.clear();
        self.heal_terminations();
        let active = std::mem::take(&mut self.faults.active).into_iter();
        let (kept, ended): (Vec<_>, Vec<_>) =
            active.partition(|active| self.outlasts_healing(active));
        self.faults.active = kept;
        for active in ended {
            self.end(&active);
            self.observers.see(&Sight::Ended { at_ns: self.now_ns, fault: &active.fault });
        }
        for (from, to) in self.network.forget_late() {
            self.reschedule_delayed(from, to);
        }
    }

    fn outlasts_healing(&self, active: &Active) -> bool {
        match &active.fault {
            Fault::Gone(_) => true,
            // The process's clock already shows the end of its slow disk call or blocking freeze.
            Fault::Freeze { host, .. } if active.cause == Cause::Other => {
                self.hosts[self.host_of(host)].slow_call_ends_ns > self.now_ns
            }
            _ => false,
        }
    }

    /// Applies a fault. Returns `false` if it had no target.
    fn begin(&mut self, fault: &Fault, cause: Cause) -> bool {
        match fault {
            Fault::Freeze { host, for_us } => {
                let host = self.host_of(host);
                if !self.freeze(host) {
                    return false;
                }
                self.block_until_thaw(host, *for_us, cause);
            }
            Fault::Crash { host, .. } => self.crash(self.host_of(host)),
            Fault::Partition { a, b, .. } => {
                for (from, to) in self.pairs(a, b) {
                    self.network.link(from, to).cuts += 1;
                    self.network.link(to, from).cuts += 1;
                }
            }
            Fault::PartitionOneWay { from, to, cut, .. } => {
                self.cut(self.host_of(from), self.host_of(to), *cut);
            }
            Fault::LoseRequest { from, to } => self.lose(from, to, Half::Request),
            Fault::LoseResponse { from, to } => self.lose(from, to, Half::Response),
            Fault::Delay { from, to, extra_us, .. } => {
                let (from, to) = (self.host_of(from), self.host_of(to));
                self.network.link(from, to).extra_ns += capped_ns(*extra_us);
            }
            Fault::Disk(fault) => self.begin_disk(fault),
            Fault::Stall { host, point, .. } => {
                self.faults.arm_stall(self.host_of(host), point, fault.clone());
            }
            Fault::CrashLoop { host, times, .. } => {
                if *times == 0 {
                    return false;
                }
                self.crash(self.host_of(host));
            }
            Fault::ClockStep { host, by_us } => {
                let host = self.host_of(host);
                self.hosts[host].clock.step(*by_us);
                if self.hosts[host].is_guest {
                    // It may be waiting for a wall-clock time.
                    self.mark_ready(host);
                }
            }
            Fault::ClockDrift { host, ppm, .. } => self.drift(host, i64::from(*ppm)),
            Fault::PartitionGroups { groups, .. } => self.partition_groups(groups),
            Fault::Late { from, to, extra_us } => {
                let (from, to) = (self.host_of(from), self.host_of(to));
                self.network.late.push((from, to, capped_ns(*extra_us)));
            }
            Fault::Reset { a, b } => {
                if !self.reset_connections(self.host_of(a), self.host_of(b)) {
                    self.show_unused(fault.clone());
                }
            }
            Fault::SlowLink { from, to, bytes_per_s, .. } => {
                self.link_between(from, to).bytes_per_s.push(*bytes_per_s);
            }
            Fault::LoseDatagrams { from, to, percent, .. } => {
                self.link_between(from, to).datagrams.loss.push(*percent);
            }
            Fault::DuplicateDatagrams { from, to, percent, .. } => {
                self.link_between(from, to).datagrams.duplication.push(*percent);
            }
            Fault::ReorderDatagrams { from, to, percent, extra_us, .. } => {
                let reordering = (*percent, capped_ns(*extra_us));
                self.link_between(from, to).datagrams.reordering.push(reordering);
            }
            Fault::LoseMessage { .. } | Fault::Redeliver { .. } => self.await_message(fault),
            Fault::Proxy(proxy) => match proxy.kind.check() {
                Ok(()) => self.begin_proxy(proxy, cause),
                Err(problem) => self.reject_proxy(fault, problem),
            },
            Fault::Gone(fault) => return self.begin_permanent(fault),
            Fault::Throttle { host, by_us, .. } => self.throttle(self.host_of(host), *by_us),
            Fault::Kill { host, .. } => return self.kill(self.host_of(host)),
            Fault::Terminate { host, grace_us, restart_after_us } => {
                return self.terminate(self.host_of(host), *grace_us, *restart_after_us);
            }
            Fault::Upgrade { host, grace_us, restart_after_us }
            | Fault::Rollback { host, grace_us, restart_after_us } => {
                let is_upgrade = matches!(fault, Fault::Upgrade { .. });
                self.deploy(self.host_of(host), is_upgrade, *grace_us, *restart_after_us);
            }
            Fault::Suspend { host, .. } => return self.suspend(self.host_of(host)),
            Fault::FreezeOne { host, unit, nth, for_us } => {
                return self.freeze_one(self.host_of(host), (*unit, *nth), *for_us, cause);
            }
            // The network looks these up among the active faults.
            Fault::ShortReads { .. }
            | Fault::ShortWrites { .. }
            | Fault::DnsFailure { .. }
            | Fault::DnsDelay { .. } => {}
        }
        true
    }

    fn end(&mut self, active: &Active) {
        self.show_if_unused(active);
        match &active.fault {
            Fault::Freeze { host, .. } => self.thaw(self.host_of(host)),
            Fault::Crash { host, .. } => self.restart(self.host_of(host)),
            Fault::Partition { a, b, .. } => {
                for (from, to) in self.pairs(a, b) {
                    self.rejoin(from, to);
                    self.rejoin(to, from);
                }
            }
            Fault::PartitionOneWay { from, to, cut, .. } => {
                let (from, to) = (self.host_of(from), self.host_of(to));
                self.network.link(from, to).holds -= u32::from(*cut == Cut::Held);
                self.rejoin(from, to);
            }
            Fault::Delay { from, to, extra_us, .. } => {
                let (from, to) = (self.host_of(from), self.host_of(to));
                self.network.link(from, to).extra_ns -= capped_ns(*extra_us);
                self.reschedule_delayed(from, to);
            }
            Fault::Disk(fault) => self.end_disk(fault),
            Fault::Stall { .. } => self.end_stall(&active.state),
            Fault::Proxy(_) => {
                self.end_outage(active.id);
                self.end_hold(active.id);
            }
            Fault::CrashLoop { host, .. } => {
                if !matches!(active.state, State::BetweenCrashes) {
                    self.restart(self.host_of(host));
                }
            }
            Fault::ClockDrift { host, ppm, .. } => self.drift(host, -i64::from(*ppm)),
            Fault::PartitionGroups { groups, .. } => self.rejoin_groups(groups),
            Fault::SlowLink { from, to, bytes_per_s, .. } => {
                remove_one(&mut self.link_between(from, to).bytes_per_s, bytes_per_s);
                self.reschedule_delayed(self.host_of(from), self.host_of(to));
            }
            Fault::LoseDatagrams { from, to, percent, .. } => {
                remove_one(&mut self.link_between(from, to).datagrams.loss, percent);
            }
            Fault::DuplicateDatagrams { from, to, percent, .. } => {
                remove_one(&mut self.link_between(from, to).datagrams.duplication, percent);
            }
            Fault::ReorderDatagrams { from, to, percent, extra_us, .. } => {
                let reordering = (*percent, capped_ns(*extra_us));
                remove_one(&mut self.link_between(from, to).datagrams.reordering, &reordering);
                self.reschedule_delayed(self.host_of(from), self.host_of(to));
            }
            Fault::Throttle { host, by_us, .. } => {
                self.end_throttle(self.host_of(host), *by_us);
            }
            Fault::Kill { host, .. } => self.respawn(self.host_of(host)),
            Fault::Suspend { host, .. } => {
                let host = self.host_of(host);
                self.resume(host);
                self.thaw(host);
            }
            Fault::FreezeOne { host, .. } => self.thaw_one(self.host_of(host), active.id),
            Fault::Terminate { .. }
            | Fault::Upgrade { .. }
            | Fault::Rollback { .. }
            | Fault::ShortReads { .. }
            | Fault::ShortWrites { .. }
            | Fault::DnsFailure { .. }
            | Fault::DnsDelay { .. }
            | Fault::LoseRequest { .. }
            | Fault::LoseResponse { .. }
            | Fault::ClockStep { .. }
            | Fault::Late { .. }
            | Fault::Reset { .. }
            | Fault::LoseMessage { .. }
            | Fault::Redeliver { .. }
            | Fault::Gone(_) => {}
        }
    }

    /// Applies a permanent fault. It is not registered as active, so nothing ends it.
    fn begin_permanent(&mut self, fault: &GoneFault) -> bool {
        let host = self.host_of(fault.host());
        match fault {
            GoneFault::Crash { .. } => self.crash(host),
            GoneFault::Freeze { .. } => {
                let has_process = self.freeze(host);
                self.hosts[host].permanent_freezes += u32::from(has_process);
                return has_process;
            }
            GoneFault::CutOff { .. } => self.isolate(host),
            GoneFault::Stall { host, point } => {
                self.faults.arm_stall(self.host_of(host), point, Fault::Gone(fault.clone()));
            }
        }
        true
    }

    /// Cuts every link to and from a host.
    fn isolate(&mut self, host: usize) {
        for other in (0..self.hosts.len()).filter(|other| *other != host) {
            self.network.link(host, other).cuts += 1;
            self.network.link(other, host).cuts += 1;
        }
    }

    fn drift(&mut self, host: &str, by_ppm: i64) {
        let host = self.host_of(host);
        self.hosts[host].clock.drift(self.now_ns, by_ppm);
        // The host's deadlines now fall at different world times.
        self.schedule_timers(host);
    }

    pub(super) fn freeze(&mut self, host: usize) -> bool {
        let state = &mut self.hosts[host];
        if state.is_down() {
            return false;
        }
        state.frozen += 1;
        let is_first = state.frozen == 1;
        if self.scheduler.running() == Some(host) {
            state.cut_off = true;
            self.egress.cut_off.push(host);
            self.interrupt(host);
        }
        if is_first {
            see!(self, host, Frozen);
        }
        true
    }

    fn thaw(&mut self, host: usize) {
        let state = &mut self.hosts[host];
        state.frozen -= 1;
        if state.frozen > 0 {
            return;
        }
        let outbox = std::mem::take(&mut state.outbox);
        see!(self, host, Thawed);
        self.continue_after_freeze(host, outbox.into());
    }

    fn continue_after_freeze(&mut self, host: usize, outbox: Vec<(usize, Packet)>) {
        for waker in self.hosts[host].thaw_wakers.drain(..) {
            waker.wake();
        }
        for (to, packet) in outbox {
            self.dispatch((host, to), packet);
        }
        if self.hosts[host].lifecycle.exit_at_thaw.is_some() {
            self.queue.push(self.now_ns, ScheduledEvent::Supervise { host });
        }
        self.timers_due(host);
        self.mark_ready(host);
    }

    /// Cuts a host's power.
    fn crash(&mut self, host: usize) {
        self.stop(host);
        self.hosts[host].disk.lose_power(0);
    }

    /// Stops the process and the kernel. The caller decides what remains on the disk.
    pub(super) fn stop(&mut self, host: usize) {
        self.stop_retransmitting(host);
        self.end_process(host);
        let state = &mut self.hosts[host];
        state.crashes += 1;
        // The reboot replaces any restart that a kill or an exit was waiting for.
        state.lifecycle.has_ended = false;
        state.lifecycle.is_unreaped = false;
        state.lifecycle.restart_ns = None;
        state.lifecycle.has_rebooted = true;
    }

    /// Schedules the process to be dropped as soon as it is not running. Returns the packets that
    /// freezes were holding.
    fn end_process(&mut self, host: usize) -> Vec<(usize, Packet)> {
        self.interrupt(host);
        self.resume(host);
        // These faults end with the process that they affected.
        let name = self.hosts[host].name.clone();
        self.faults.active.retain(|active| {
            !matches!(&active.fault, Fault::Freeze { host, .. }
                | Fault::FreezeOne { host, .. }
                | Fault::Suspend { host, .. }
                | Fault::Kill { host, .. }
                | Fault::Stall { host, .. }
                | Fault::Gone(GoneFault::Stall { host, .. }) if **host == *name)
        });
        if !self.hosts[host].is_down() {
            see!(self, host, Down);
        }
        let state = &mut self.hosts[host];
        if state.client.is_some() {
            state.client = Some(Workload::Busy);
        }
        if std::mem::take(&mut state.lifecycle.start_ns).is_none() && !state.is_down() {
            state.lifecycle.stopped_ns = self.now_ns;
        }
        state.frozen = state.permanent_freezes;
        state.lifecycle.sigterm = Sigterm::default();
        state.lifecycle.exit_at_thaw = None;
        state.slow_call_ends_ns = 0;
        state.thaw_wakers.clear();
        state.timers.clear();
        state.throttle.cancel_turn();
        let mut unsent: Vec<_> = state.outbox.drain(..).collect();
        for freeze in state.partial_freezes.drain(..) {
            for name in freeze.threads {
                state.threads.thaw(name);
            }
            unsent.extend(freeze.outbox);
        }
        self.scheduler.crashed.push(host);
        unsent
    }

    pub(super) fn restart(&mut self, host: usize) {
        self.hosts[host].crashes -= 1;
        if self.hosts[host].has_power() {
            self.come_up(host);
        }
    }

    fn come_up(&mut self, host: usize) {
        see!(self, host, Up);
        let state = &mut self.hosts[host];
        // The peers have been retransmitting to a silent host. Their segments now reach a kernel
        // that no longer knows the connections.
        for (from, packet) in std::mem::take(&mut state.inbox) {
            self.transmit((from, host), packet);
        }
        self.mark_ready(host);
    }

    fn rejoin(&mut self, from: usize, to: usize) {
        let link = self.network.link(from, to);
        link.cuts -= 1;
        for packet in self.network.release(from, to) {
            self.transmit((from, to), packet);
        }
    }

    fn lose(&mut self, client: &str, server: &str, half: Half) {
        let (client, server) = (self.host_of(client), self.host_of(server));
        self.network.losses.push(Loss { client, server, half });
    }

    fn pairs(&self, a: &[String], b: &[String]) -> Vec<(usize, usize)> {
        let mut pairs = Vec::new();
        for one in a {
            for other in b {
                let pair = (self.host_of(one), self.host_of(other));
                if pair.0 != pair.1 {
                    pairs.push(pair);
                }
            }
        }
        pairs
    }
}

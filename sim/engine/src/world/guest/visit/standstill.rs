//! Bringing a world to a standstill, and waking its servers on demand.
//!
//! The run never continues, so all of its pending work is discarded: faults, restarts, and all
//! data that no process has read yet.

use std::collections::BTreeSet;
use std::mem;

use super::state::{Stance, Visit};
use crate::kernel::packet::Packet;
use crate::world::active::State;
use crate::world::engine::{Core, ScheduledEvent};
use crate::world::host::{Sigterm, Workload};
use crate::world::network::Network;
use crate::world::observers::Observers;
use crate::world::{LinkProfile, Order, World};

/// A fast network lets a command take little simulated time.
const LINK: LinkProfile = LinkProfile { latency_us_min: 50, latency_us_max: 50 };

/// The time that a server gets for a response while the command also waits for input.
const RESPONSE_NS: u64 = 10_000_000;

impl World {
    /// Pauses every host, and powers on those that are off. Returns the stance of each host that
    /// has not finished its work or stayed off.
    pub(super) fn stand_still(&mut self, visited: usize) -> Vec<(String, Stance)> {
        (self.config.steps_max, self.config.memory_max_bytes) = (u64::MAX, u64::MAX);
        self.core.borrow_mut().stop_observing();
        self.end_failed_programs();
        let core = &mut *self.core.borrow_mut();
        let has_process = self.machines.iter().zip(&core.hosts).map(|(machine, host)| {
            !host.is_down() && (machine.process.is_some() || host.lifecycle.has_guest_process)
        });
        let has_process: Vec<_> = has_process.collect();
        let mut visit = Visit { host: visited, ..Visit::default() };
        for packet in core.end_faults().iter().filter(|packet| packet.is_stream_data()) {
            visit.gaps.insert((packet.source, packet.target));
        }
        let mut stances = Vec::new();
        for (index, host) in core.hosts.iter_mut().enumerate() {
            visit.gaps.extend(host.sockets.discard_unread());
            (host.crashes, host.frozen, host.permanent_freezes) =
                (0, u32::from(index != visited), 0);
            host.lifecycle.has_ended = !has_process[index] && index != visited;
            host.lifecycle.sigterm = Sigterm::default();
            host.lifecycle.awaits.clear();
            let ports =
                if host.client.is_none() { host.sockets.served_ports() } else { BTreeSet::new() };
            let stance = match (has_process[index], ports.is_empty()) {
                (false, _) => Stance::Down,
                (true, true) => Stance::Paused,
                (true, false) => Stance::Answering,
            };
            if !host.is_off && host.client != Some(Workload::Done) {
                stances.push((host.name.to_string(), stance));
            }
            visit.paused.insert(index, ports);
        }
        core.visit = Some(visit);
        stances
    }

    /// Closes the sockets of programs that have failed or are about to exit, so that their peers do
    /// not wait for them.
    pub(super) fn end_failed_programs(&mut self) {
        for (host, machine) in self.machines.iter().enumerate() {
            let core = &mut *self.core.borrow_mut();
            if machine.guest.as_ref().is_some_and(|guest| guest.has_failed())
                || core.hosts[host].lifecycle.exit_at_thaw.is_some()
            {
                core.kill(host);
            }
        }
        self.drop_crashed();
    }
}

impl Core {
    fn stop_observing(&mut self) {
        self.plans.disarm();
        (self.observers, self.ending.halt) = (Observers::new(), None);
    }

    /// Undoes the effects of faults on clocks, disks and links. Returns every undelivered packet.
    fn end_faults(&mut self) -> Vec<Packet> {
        for host in &mut self.hosts {
            host.frozen += 1;
        }
        // A stalled task stays stalled. It does not keep other tasks from responding.
        let stalls =
            self.faults.active.extract_if(.., |one| matches!(one.state, State::Stall { .. }));
        let stalls = stalls.collect();
        self.flush();
        self.heal();
        self.faults.active = stalls;

        let fresh = Network::new(self.seed, LINK, Order::Uniform);
        let old = mem::replace(&mut self.network, fresh);
        let mut packets: Vec<_> = old.held().map(|(_, packet)| packet.clone()).collect();
        (self.network.aliases, self.network.proxies) = (old.aliases, old.proxies);
        self.network.public_hosts = old.public_hosts;
        for host in &mut self.hosts {
            self.network.add_host();
            let held = host.outbox.drain(..).chain(host.inbox.drain(..));
            packets.extend(held.map(|(_, packet)| packet));
        }
        let is_timer = |event: &ScheduledEvent| {
            matches!(event, ScheduledEvent::Timers { .. } | ScheduledEvent::Tick)
        };
        for (_, event) in self.queue.take(|event| !is_timer(event)) {
            if let ScheduledEvent::Arrival { packet, .. } = event {
                packets.push(packet);
            }
        }
        packets
    }

    /// Whether a packet may travel. During a visit, it also wakes the server that it is for.
    pub(in crate::world) fn admits(&mut self, (from, to): (usize, usize), packet: &Packet) -> bool {
        let Some(visit) = &mut self.visit else { return true };
        if visit.gaps.contains(&(packet.source, packet.target)) {
            return false;
        }
        if [from, to].contains(&visit.host) {
            visit.exchanges_until_ns = self.now_ns.saturating_add(RESPONSE_NS);
        }
        if visit.paused.get(&to).is_some_and(|ports| ports.contains(&packet.target.port())) {
            visit.paused.remove(&to);
            let host = &mut self.hosts[to];
            host.frozen = 0;
            for waker in host.thaw_wakers.drain(..) {
                waker.wake();
            }
            self.timers_due(to);
            self.mark_ready(to);
        }
        true
    }
}

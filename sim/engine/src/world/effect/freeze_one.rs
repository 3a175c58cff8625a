//! Freezing one thread or process while the rest of its host runs.

use super::{Cause, Core, capped_ns};
use crate::fault::{ExecutionUnit, Fault, Trigger};
use crate::kernel::packet::Packet;
use crate::world::host::{HeldTraffic, Host, PartialFreeze};

impl Core {
    /// Returns `false` if the host is down.
    pub(super) fn freeze_one(
        &mut self,
        host: usize,
        (unit, nth): (ExecutionUnit, Option<u32>),
        for_us: u64,
        cause: Cause,
    ) -> bool {
        if self.hosts[host].is_down() {
            return false;
        }
        let is_sender = nth.is_none()
            && matches!(cause, Cause::Plan(index) if matches!(
                &self.plans.planned[index].trigger,
                Trigger::BeforePacket { from, .. } if self.host_of(from) == host
            ));
        let holds = if is_sender { HeldTraffic::NextPacket } else { HeldTraffic::None };
        let mut freeze = PartialFreeze {
            id: self.faults.next_id(),
            unit,
            nth,
            threads: Vec::new(),
            holds,
            outbox: Vec::new(),
        };
        let state = &mut self.hosts[host];
        let until_ns = state.clock.monotonic_ns(self.now_ns.saturating_add(capped_ns(for_us)));
        freeze.threads = match (freeze.unit, freeze.nth) {
            _ if state.is_guest => Vec::new(),
            (ExecutionUnit::Thread, None) => vec![state.threads.last()],
            (ExecutionUnit::Thread, Some(nth)) => {
                let numbered = (1..).zip(state.threads.names());
                numbered.filter_map(|(number, name)| (number == nth).then_some(name)).collect()
            }
            (ExecutionUnit::Process, None | Some(1)) => state.threads.names().collect(),
            (ExecutionUnit::Process, Some(_)) => Vec::new(),
        };
        for name in &freeze.threads {
            state.threads.freeze(*name, until_ns);
        }
        state.partial_freezes.push(freeze);
        if self.is_thread_frozen(host) {
            self.interrupt(host);
        }
        true
    }

    pub(super) fn thaw_one(&mut self, host: usize, id: u64) {
        let Host { partial_freezes, threads, .. } = &mut self.hosts[host];
        let Some(index) = partial_freezes.iter().position(|freeze| freeze.id == id) else { return };
        let ended = partial_freezes.remove(index);
        for name in ended.threads {
            if !partial_freezes.iter().any(|other| other.threads.contains(&name)) {
                threads.thaw(name);
            }
        }
        self.continue_after_freeze(host, ended.outbox);
    }

    /// Whether the in-process thread that has the turn is frozen.
    pub(in crate::world) fn is_thread_frozen(&self, host: usize) -> bool {
        let state = &self.hosts[host];
        !state.partial_freezes.is_empty() && state.threads.is_frozen(self.monotonic_ns(host))
    }

    /// Sends a thread's packets at the end of its turn if a planned fault has to identify their
    /// sender. Otherwise they leave together, once the host is idle.
    pub(in crate::world) fn end_thread_turn(&mut self, host: usize) {
        let name = &*self.hosts[host].name;
        let mut faults = self.plans.planned.iter().map(|planned| &planned.fault);
        if faults
            .any(|fault| matches!(fault, Fault::FreezeOne { host, nth: None, .. } if host == name))
        {
            self.flush();
        }
    }

    /// Returns the packet, unless its sender is frozen.
    pub(super) fn unless_held(
        &mut self,
        (from, to): (usize, usize),
        packet: Packet,
    ) -> Option<Packet> {
        let mut holder = None;
        for freeze in &mut self.hosts[from].partial_freezes {
            let connection = HeldTraffic::Connection(packet.source, packet.target);
            if freeze.holds == HeldTraffic::NextPacket || freeze.holds == connection {
                // Other threads may send their own datagrams through the same socket.
                freeze.holds = if packet.can_be_lost() { HeldTraffic::None } else { connection };
                holder = holder.or(Some(freeze));
            }
        }
        let Some(holder) = holder else { return Some(packet) };
        holder.outbox.push((to, packet));
        None
    }
}

//! Scheduling the extra threads of a host.
//!
//! They are real threads that block until they get a turn. The world's thread runs each host's
//! runtime. When that is idle, it gives the turn to one of the host's threads after another, until
//! none is runnable at this instant. Only one thread of a world runs at a time, so "the calling
//! thread" in this crate can be any of them.
//!
//! `holdover-unchanged` creates the threads. Without it, every host has only one.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::IoSlice;
use std::rc::Rc;
use std::sync::Arc;

use super::context;
use super::deferred::Deferred;
use super::engine::Core;
use super::host::Host;
use super::orphans;
use super::polling::ClockPolling;
use super::pulse::Pulse;
use super::seat::{Place, Seat};
use super::syscall::is_any_ready;
use crate::kernel::descriptor::host_of;
use crate::kernel::threads::{Name, Waited};

/// The number of turns that a thread gets to exit after its process has ended.
const LAST_TURNS: u32 = 30;

/// Runs a host's threads until none is runnable at this instant, for at most `turns_max` turns.
/// Returns the number of turns.
pub(super) fn take_turns(
    core: &Rc<RefCell<Core>>,
    host: usize,
    turns_max: u64,
    pulse: &Pulse,
) -> u64 {
    let mut turns = 0;
    while turns < turns_max {
        let next = {
            let mut core = core.borrow_mut();
            if core.hosts[host].threads.is_alone() {
                break;
            }
            core.end_thread_turn(host);
            if core.ending.is_due() || !core.hosts[host].can_run() {
                break;
            }
            core.next_thread(host)
        };
        let Some((name, Some(seat))) = next else { break };
        pulse.beat();
        give_turn(core, host, name, &*seat);
        turns += 1;
    }
    if turns > 0 {
        core.borrow_mut().schedule_timers(host);
    }
    turns
}

/// Blocks the runtime's thread. The other threads run meanwhile, and when none can, the host's
/// clock advances.
pub(super) fn wait(core: &Rc<RefCell<Core>>, host: usize) -> Waited {
    loop {
        let next = core.borrow_mut().next_thread(host);
        match next {
            Some((name, Some(seat))) => give_turn(core, host, name, &*seat),
            Some((_, None)) => return core.borrow_mut().hosts[host].threads.waited(),
            None => {
                let core = &mut *core.borrow_mut();
                let Some(until_ns) = core.next_deadline_ns(host) else {
                    core.hosts[host].threads.abandon_wait();
                    return Waited::CannotEnd;
                };
                core.block_process_until(host, until_ns);
            }
        }
    }
}

/// Lets the threads of a dead process exit. Their timeouts expire at once and their actions have no
/// effect. A thread that does not exit is abandoned.
pub(super) fn end(core: &Rc<RefCell<Core>>, host: usize) {
    let mut turns = BTreeMap::new();
    while !core.borrow().hosts[host].threads.is_alone() {
        let next = core.borrow_mut().next_thread(host);
        if let Some((name, Some(seat))) = next {
            give_turn(core, host, name, &*seat);
            let turns = turns.entry(name).or_insert(0);
            *turns += 1;
            if *turns >= LAST_TURNS {
                let threads = &mut core.borrow_mut().hosts[host].threads;
                orphans::abandon(threads.sleepers().filter(|(sleeper, _)| *sleeper == name));
                if threads.end(name) {
                    seat.leave_behind();
                }
            }
            continue;
        }
        let mut core = core.borrow_mut();
        let Some(until_ns) = core.next_deadline_ns(host) else { break };
        core.hosts[host].blocked_until_ns = until_ns;
    }
    let host = &mut core.borrow_mut().hosts[host];
    host.blocked_until_ns = 0;
    host.polling = ClockPolling::default();
    orphans::abandon(host.threads.sleepers());
    std::mem::take(&mut host.threads).seats().for_each(|seat| seat.leave_behind());
}

fn give_turn(core: &Rc<RefCell<Core>>, host: usize, name: Name, seat: &dyn Seat) {
    let is_alive = seat.take_turn(Place { core: core.clone(), host });
    let threads = &mut core.borrow_mut().hosts[host].threads;
    if !is_alive {
        threads.end(name);
    }
    threads.return_to_main();
}

impl Core {
    /// Whether a host has a woken task or a runnable thread.
    pub(super) fn is_runnable(&mut self, host: usize) -> bool {
        if self.scheduler.was_woken(host) {
            return true;
        }
        // The fast path: this runs for every host at each instant, and most have one thread.
        if self.hosts[host].threads.is_alone() {
            return false;
        }
        let now_ns = self.monotonic_ns(host);
        let Host { threads, descriptors, sockets, .. } = &mut self.hosts[host];
        threads.is_runnable(now_ns, |wanted| is_any_ready(descriptors, sockets, wanted))
    }

    /// Wakes up to `at_most` threads that wait on an address, on any host. Returns their number.
    pub(super) fn wake(&mut self, address: usize, bits: u32, at_most: usize) -> usize {
        let mut woken = 0;
        for host in 0..self.hosts.len() {
            let more = self.hosts[host].threads.wake(address, bits, at_most - woken);
            if more > 0 && self.scheduler.running() != Some(host) {
                self.mark_ready(host);
            }
            woken += more;
        }
        woken
    }

    /// Applies the deferred wake-ups.
    pub(super) fn apply_deferred(&mut self) {
        if self.thread_reports.deferred.is_empty() && !context::has_deferred() {
            return; // The fast path.
        }
        let mut deferred = std::mem::take(&mut self.thread_reports.deferred);
        deferred.extend(context::take_deferred());
        for wake_up in deferred {
            match wake_up {
                Deferred::Wake { address, bits, at_most } => {
                    self.wake(address, bits, at_most);
                }
                Deferred::Write { descriptor } => {
                    let host = host_of(descriptor);
                    // The world detects a woken runtime by itself.
                    if self.hosts.get(host).is_some_and(|host| !host.threads.is_alone()) {
                        // A closed descriptor has no waiter to wake.
                        let _ = self.write(host, descriptor, &[IoSlice::new(&1_u64.to_ne_bytes())]);
                    }
                }
            }
        }
    }

    fn next_thread(&mut self, host: usize) -> Option<(Name, Option<Arc<dyn Seat>>)> {
        let now_ns = self.monotonic_ns(host);
        let Host { threads, descriptors, sockets, .. } = &mut self.hosts[host];
        threads.next(now_ns, |wanted| is_any_ready(descriptors, sockets, wanted))
    }

    /// The world time of the earliest deadline among a host's threads.
    fn next_deadline_ns(&self, host: usize) -> Option<u64> {
        let Host { threads, clock, .. } = &self.hosts[host];
        threads
            .earliest_ns(self.monotonic_ns(host))
            .map(|monotonic_ns| clock.world_ns(monotonic_ns))
    }
}

//! The threads of a host beside that of its runtime.
//!
//! They are real ones, but hold still until they are given a turn. The world's own thread runs the runtime of
//! each host, and when that has nothing to do gives the turn to one thread of the host after the other, until
//! none can go on at this instant. So at any time one thread of a world runs, and all that is said here of "the
//! calling thread" is true on each of them.
//!
//! What makes threads real is in `holdover-unchanged`; without it no host has a second one.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::IoSlice;
use std::rc::Rc;
use std::sync::Arc;

use super::context;
pub use super::context::Place;
use super::deferred::Later;
use super::engine::Core;
use super::host::Host;
use super::orphans;
use super::polling::ClockPolling;
use super::pulse::Pulse;
use super::syscall::is_any_ready;
use crate::kernel::descriptor::host_of;
use crate::kernel::threads::{Name, Waited};

/// How many turns a thread has to come to its own end, once its process is over.
const LAST_TURNS: u32 = 30;

/// A thread that holds still until it is given a turn.
pub trait Seat: Send + Sync {
    /// Gives the turn to the thread, at this place, and waits until it gives it back. Says whether there will be
    /// another: `false` if the thread has ended.
    fn take_turn(&self, place: Place) -> bool;

    /// Gives the turn back, and waits for the next one. For the thread itself.
    fn rest(&self);

    /// There will be no turn any more.
    fn leave_behind(&self);
}

/// Has the threads of a host take turns until none can go on at this instant, but no more than so many. Gives how
/// many it were.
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
            let is_held = core.stopped || core.broken.is_some() || !core.hosts[host].runs();
            if is_held {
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

/// Waits on the thread of the runtime: the others go on, and when none can, time does for this host.
pub(super) fn wait(core: &Rc<RefCell<Core>>, host: usize) -> Waited {
    loop {
        let next = core.borrow_mut().next_thread(host);
        match next {
            Some((name, Some(seat))) => give_turn(core, host, name, &*seat),
            Some((_, None)) => return core.borrow_mut().hosts[host].threads.waited(),
            None => {
                let core = &mut *core.borrow_mut();
                let Some(until_ns) = core.next_deadline_ns(host) else {
                    core.hosts[host].threads.give_up();
                    return Waited::CannotEnd;
                };
                core.stand_still_until(host, until_ns);
            }
        }
    }
}

/// The process of a host is over. Its threads can come to their own end: for them time flies, and nothing that
/// they do has an effect. Who does not end is left behind.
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
        core.hosts[host].stands_until_ns = until_ns;
    }
    let host = &mut core.borrow_mut().hosts[host];
    host.stands_until_ns = 0;
    host.polling = ClockPolling::default();
    orphans::abandon(host.threads.sleepers());
    std::mem::take(&mut host.threads).seats().for_each(|seat| seat.leave_behind());
}

fn give_turn(core: &Rc<RefCell<Core>>, host: usize, name: Name, seat: &dyn Seat) {
    let goes_on = seat.take_turn(Place::new(core, host));
    let threads = &mut core.borrow_mut().hosts[host].threads;
    if !goes_on {
        threads.end(name);
    }
    threads.is_back();
}

impl Core {
    /// Whether running a host could do anything.
    pub(super) fn can_go_on(&mut self, host: usize) -> bool {
        if self.was_woken(host) {
            return true;
        }
        // Most hosts have no other thread, and this is asked of all of them at each instant.
        if self.hosts[host].threads.is_alone() {
            return false;
        }
        let now_ns = self.monotonic_ns(host);
        let Host { threads, descriptors, sockets, .. } = &mut self.hosts[host];
        threads.can_go_on(now_ns, |wanted| is_any_ready(descriptors, sockets, wanted))
    }

    /// Wakes so many at most of those who wait at an address, on whatever host. Gives how many it were.
    pub(super) fn wake(&mut self, address: usize, bits: u32, at_most: usize) -> usize {
        let mut woken = 0;
        for host in 0..self.hosts.len() {
            let more = self.hosts[host].threads.wake(address, bits, at_most - woken);
            if more > 0 && self.running != Some(host) {
                self.mark_ready(host);
            }
            woken += more;
        }
        woken
    }

    /// Sees to what was done to threads while no host could be asked.
    pub(super) fn see_to_threads(&mut self) {
        if self.later.is_empty() && !context::has_later() {
            return; // Like nearly always, and this is asked all the time.
        }
        let mut later = std::mem::take(&mut self.later);
        later.extend(context::take_later());
        for what in later {
            match what {
                Later::Wake { address, bits, at_most } => {
                    self.wake(address, bits, at_most);
                }
                Later::Write { descriptor } => {
                    let host = host_of(descriptor);
                    // The world knows by itself when the runtime of a host was woken.
                    if self.hosts.get(host).is_some_and(|host| !host.threads.is_alone()) {
                        // What is closed wakes nobody.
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

    /// The time of the world at which the first deadline of a thread of this host comes.
    fn next_deadline_ns(&self, host: usize) -> Option<u64> {
        let Host { threads, clock, .. } = &self.hosts[host];
        threads
            .earliest_ns(self.monotonic_ns(host))
            .map(|monotonic_ns| clock.world_ns(monotonic_ns))
    }
}

//! Waiting for descriptors.

use libc::{EINVAL, ELOOP, EPERM};

use super::{Answer, is_simulated, with_kernel};
use crate::kernel::descriptor::{Descriptors, Open};
use crate::kernel::error;
pub use crate::kernel::poll::Event;
use crate::kernel::poll::{Poll, Watched, events};
use crate::kernel::socket::Sockets;
use crate::world::engine::Core;
use crate::world::host::Host;

/// `epoll_create`.
pub fn poll_instance() -> Answer<i32> {
    with_kernel(|core, host| {
        core.hosts[host].descriptors.insert(Open::Poll(Poll::default()), false)
    })
}

/// An operation of `epoll_ctl`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Control {
    /// `EPOLL_CTL_ADD`.
    Add(Event),
    /// `EPOLL_CTL_MOD`.
    Change(Event),
    /// `EPOLL_CTL_DEL`.
    Remove,
}

/// `epoll_ctl`. A real descriptor is accepted, but never becomes ready.
pub fn control_poll(poll: i32, descriptor: i32, control: Control) -> Answer<()> {
    with_kernel(|core, host| {
        let descriptors = &mut core.hosts[host].descriptors;
        descriptors.poll(poll)?;
        if !is_simulated(descriptor) {
            return Ok(());
        }
        let watched: Watched = (descriptors.index(descriptor)?, descriptor);
        if watched.0 == descriptors.index(poll)? {
            return Err(error(ELOOP));
        }
        if let Open::File(_) = descriptors.get(descriptor)?.object {
            return Err(error(EPERM)); // As on Linux: a file is always ready.
        }
        let readiness = core.events(host, watched.0);
        let poll = core.hosts[host].descriptors.poll(poll)?;
        match control {
            Control::Add(Event { events, data }) => poll.add(watched, events, data, readiness),
            Control::Change(Event { events, data }) => {
                poll.change(watched, events, data, readiness)
            }
            Control::Remove => poll.remove(watched),
        }
    })
}

/// A non-blocking `epoll_wait`: passes up to `max` events to `report`, and returns their number.
pub fn take_events(poll: i32, max: usize, report: impl FnMut(Event)) -> Answer<usize> {
    if max == 0 {
        return Some(Err(error(EINVAL)));
    }
    with_kernel(|core, host| {
        let instance = core.hosts[host].descriptors.poll(poll)?;
        if !instance.has_queued() {
            return Ok(0);
        }
        // Moved out, because it queries the other descriptors.
        let mut instance = std::mem::take(instance);
        let reported = instance.take(max, |index| core.events(host, index), report);
        *core.hosts[host].descriptors.poll(poll)? = instance;
        Ok(reported)
    })
}

/// Returns a descriptor's readiness, as `epoll` and `poll` bits.
pub fn events_of(descriptor: i32) -> Answer<u32> {
    with_kernel(|core, host| {
        let index = core.hosts[host].descriptors.index(descriptor)?;
        Ok(core.events(host, index))
    })
}

impl Core {
    fn events(&mut self, host: usize, index: usize) -> u32 {
        let Host { descriptors, sockets, .. } = &mut self.hosts[host];
        events_at(descriptors, sockets, index)
    }

    /// Propagates a change of a description's readiness to `epoll` instances and waiting threads.
    pub(in crate::world) fn readiness_changed(&mut self, host: usize, index: usize) {
        let readiness = self.events(host, index);
        let mut is_awaited = false;
        for poll in self.hosts[host].descriptors.polls() {
            poll.readiness_changed(index, readiness);
            is_awaited |= poll.has_queued();
        }
        // A runtime thread that is running sees the change itself.
        let is_busy =
            self.scheduler.running() == Some(host) && self.hosts[host].threads.is_main_running();
        if !is_busy && (is_awaited || self.is_runnable(host)) {
            self.mark_ready(host);
        }
    }
}

/// The readiness of a description.
fn events_at(descriptors: &mut Descriptors, sockets: &Sockets, index: usize) -> u32 {
    match descriptors.at(index).map(|description| &description.object) {
        Some(Open::Counter(0)) => events::WRITABLE,
        Some(Open::Counter(_) | Open::File(_) | Open::Random) => {
            events::READABLE | events::WRITABLE
        }
        Some(Open::Poll(poll)) if poll.has_queued() => events::READABLE,
        None | Some(Open::Poll(_)) => 0,
        Some(Open::Socket(id)) => sockets.ready(*id).events(),
    }
}

/// Whether any of these descriptors has a requested event, or one that is always reported.
pub(in crate::world) fn is_any_ready(
    descriptors: &mut Descriptors,
    sockets: &Sockets,
    wanted: &[(i32, u32)],
) -> bool {
    wanted.iter().any(|(descriptor, wanted)| match descriptors.index(*descriptor) {
        Ok(index) => events_at(descriptors, sockets, index) & (wanted | events::ALWAYS) != 0,
        Err(_) => true, // The call will report the closed descriptor.
    })
}

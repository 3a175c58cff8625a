//! Waiting for something to happen: what a runtime does that has nothing to do.

use std::time::Duration;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::{self, Control, Event, is_simulated};
use libc::{
    EFD_NONBLOCK, EINVAL, EPOLL_CTL_ADD, EPOLL_CTL_DEL, EPOLL_CTL_MOD, POLLERR, POLLHUP, POLLIN,
    POLLNVAL, c_int, c_short, c_uint, epoll_event, nfds_t, pollfd, sigset_t, timespec,
};

use crate::block::{bits, until_any};
use crate::call::{done, given};
use crate::clock::duration;
use crate::stand_in::{about, fails, of_nobody, stand_in};

/// A time that is negative is none.
fn milliseconds(time: c_int) -> Option<Duration> {
    u64::try_from(time).ok().map(Duration::from_millis)
}

/// # Safety
///
/// The event can be read, unless nothing is wanted any more.
unsafe fn control(
    epoll: c_int,
    operation: c_int,
    descriptor: c_int,
    event: *mut epoll_event,
) -> Option<c_int> {
    let wanted = || {
        // SAFETY: the caller says so.
        let epoll_event { events, u64: data } = unsafe { event.read_unaligned() };
        Event { events, data }
    };
    about(epoll, || {
        let control = match operation {
            EPOLL_CTL_ADD => Control::Add(wanted()),
            EPOLL_CTL_MOD => Control::Change(wanted()),
            EPOLL_CTL_DEL => Control::Remove,
            _ => return fails(EINVAL),
        };
        done(syscall::control_poll(epoll, descriptor, control))
    })
}

/// When a host's runtime has nothing to do, its turn is over; the world knows until when.
///
/// # Safety
///
/// So many events can be written.
unsafe fn wait_for_events(
    epoll: c_int,
    events: *mut epoll_event,
    max: c_int,
    at_most: Option<Duration>,
) -> Option<c_int> {
    let take = || {
        let mut next = events;
        let tell = |Event { events: is, data }| {
            // SAFETY: no more than `max` are told, and for so many there is room.
            unsafe {
                next.write_unaligned(epoll_event { events: is, u64: data });
                next = next.add(1);
            }
        };
        let told = syscall::take_events(epoll, usize::try_from(max).unwrap_or(0), tell);
        let told = told.map(|told| told.map(|told| c_int::try_from(told).unwrap_or(c_int::MAX)));
        given(told).unwrap_or_else(of_nobody)
    };
    about(epoll, || {
        let told = take();
        if told != 0 || at_most == Some(Duration::ZERO) || machine::rest(at_most) {
            return Some(told);
        }
        until_any("epoll_wait", at_most, &[(epoll, bits(POLLIN))], take)
    })
}

/// Asks for each descriptor, and waits until one has something to say; `None` if none is a host's.
///
/// # Safety
///
/// There are so many descriptors.
unsafe fn ask_all(asked: *mut pollfd, count: nfds_t, at_most: Option<Duration>) -> Option<c_int> {
    let count = usize::try_from(count).ok().filter(|count| *count > 0)?;
    // SAFETY: the caller says so, and there is at least one.
    let asked = unsafe { std::slice::from_raw_parts_mut(asked, count) };
    let simulated = asked.iter().filter(|one| is_simulated(one.fd));
    let wanted: Vec<_> = simulated.map(|one| (one.fd, bits(one.events))).collect();
    if wanted.is_empty() {
        return None;
    }
    until_any("poll", at_most, &wanted, || {
        let mut told = 0;
        for one in &mut *asked {
            one.revents = 0;
            if !is_simulated(one.fd) {
                continue; // Nothing ever happens to it.
            }
            one.revents = match syscall::events_of(one.fd) {
                // The bits are the same in both calls, and those of `poll` are all among the lowest.
                Some(Ok(is)) => {
                    let wanted = one.events | POLLERR | POLLHUP;
                    c_short::try_from(is & 0x7fff).unwrap_or_default() & wanted
                }
                _ => POLLNVAL,
            };
            told += c_int::from(one.revents != 0);
        }
        told
    })
}

/// # Safety
///
/// The time can be read, or is null.
unsafe fn limit(time: *const timespec) -> Option<Duration> {
    // SAFETY: the caller says so.
    unsafe { time.as_ref() }.and_then(|time| duration(*time))
}

stand_in! {
    epoll_create1(_flags: c_int) -> c_int = given(syscall::poll_instance());
    epoll_create(_size: c_int) -> c_int = given(syscall::poll_instance());
    epoll_ctl(
        epoll: c_int, operation: c_int, descriptor: c_int, event: *mut epoll_event
    ) -> c_int = control(epoll, operation, descriptor, event);
    epoll_wait(epoll: c_int, events: *mut epoll_event, max: c_int, timeout_ms: c_int) -> c_int =
        wait_for_events(epoll, events, max, milliseconds(timeout_ms));
    eventfd(value: c_uint, flags: c_int) -> c_int =
        given(syscall::counter(value, flags & EFD_NONBLOCK != 0));
    poll(asked: *mut pollfd, count: nfds_t, timeout_ms: c_int) -> c_int =
        ask_all(asked, count, milliseconds(timeout_ms));

    // No signal reaches a host, so it does not matter which are let through.
    epoll_pwait(
        epoll: c_int, events: *mut epoll_event, max: c_int, timeout_ms: c_int,
        _signals: *const sigset_t
    ) -> c_int = wait_for_events(epoll, events, max, milliseconds(timeout_ms));
    ppoll(
        asked: *mut pollfd, count: nfds_t, timeout: *const timespec, _signals: *const sigset_t
    ) -> c_int = ask_all(asked, count, limit(timeout));
}

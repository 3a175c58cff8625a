//! Readiness polling: `epoll`, `poll` and `eventfd`.

use std::time::Duration;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::{self, Control, Event, is_simulated};
use libc::{
    EFD_NONBLOCK, EINVAL, EPOLL_CTL_ADD, EPOLL_CTL_DEL, EPOLL_CTL_MOD, POLLERR, POLLHUP, POLLIN,
    POLLNVAL, c_int, c_short, c_uint, epoll_event, nfds_t, pollfd, sigset_t, timespec,
};

use crate::block::{bits, poll_until_ready};
use crate::call::{to_libc_result, to_libc_status};
use crate::clock::duration;
use crate::stand_in::{bad_descriptor, fail_with, if_simulated, stand_in};

/// A negative timeout is infinite.
fn milliseconds(time: c_int) -> Option<Duration> {
    u64::try_from(time).ok().map(Duration::from_millis)
}

/// # Safety
///
/// `event` must be readable, unless `operation` is `EPOLL_CTL_DEL`.
unsafe fn control(
    epoll: c_int,
    operation: c_int,
    descriptor: c_int,
    event: *mut epoll_event,
) -> Option<c_int> {
    let wanted = || {
        // SAFETY: this is called only to add or modify, for which `event` is readable.
        let epoll_event { events, u64: data } = unsafe { event.read_unaligned() };
        Event { events, data }
    };
    if_simulated(epoll, || {
        let control = match operation {
            EPOLL_CTL_ADD => Control::Add(wanted()),
            EPOLL_CTL_MOD => Control::Change(wanted()),
            EPOLL_CTL_DEL => Control::Remove,
            _ => return fail_with(EINVAL),
        };
        to_libc_status(syscall::control_poll(epoll, descriptor, control))
    })
}

/// Simulates `epoll_wait`. An idle runtime ends its turn here, and passes its next deadline to the engine.
///
/// # Safety
///
/// `events` must be writable for `max` entries.
unsafe fn wait_for_events(
    epoll: c_int,
    events: *mut epoll_event,
    max: c_int,
    timeout: Option<Duration>,
) -> Option<c_int> {
    let take = || {
        let mut next = events;
        let write = |Event { events: flags, data }| {
            // SAFETY: `take_events` yields at most `max` events, and `events` is writable for that many.
            unsafe {
                next.write_unaligned(epoll_event { events: flags, u64: data });
                next = next.add(1);
            }
        };
        let ready = syscall::take_events(epoll, usize::try_from(max).unwrap_or(0), write);
        let ready =
            ready.map(|ready| ready.map(|ready| c_int::try_from(ready).unwrap_or(c_int::MAX)));
        to_libc_result(ready).unwrap_or_else(bad_descriptor)
    };
    if_simulated(epoll, || {
        let ready = take();
        if ready != 0 || timeout == Some(Duration::ZERO) || machine::rest(timeout) {
            return Some(ready);
        }
        poll_until_ready("epoll_wait", timeout, &[(epoll, bits(POLLIN))], take)
    })
}

/// Simulates `poll`. Returns `None` if no descriptor is simulated.
///
/// # Safety
///
/// `entries` must be readable and writable for `count` entries. Their `revents` may be uninitialised.
unsafe fn poll_all(
    entries: *mut pollfd,
    count: nfds_t,
    timeout: Option<Duration>,
) -> Option<c_int> {
    let count = usize::try_from(count).ok().filter(|count| *count > 0)?;
    // SAFETY: `entries` has `count` entries, which are fully initialised once `revents`, an output, is cleared.
    let entries = unsafe {
        for index in 0..count {
            (*entries.add(index)).revents = 0;
        }
        std::slice::from_raw_parts_mut(entries, count)
    };
    let simulated = entries.iter().filter(|entry| is_simulated(entry.fd));
    let wanted: Vec<_> = simulated.map(|entry| (entry.fd, bits(entry.events))).collect();
    if wanted.is_empty() {
        return None;
    }
    poll_until_ready("poll", timeout, &wanted, || {
        let mut ready = 0;
        for entry in &mut *entries {
            entry.revents = 0;
            if !is_simulated(entry.fd) {
                continue; // Real descriptors are never ready.
            }
            entry.revents = match syscall::events_of(entry.fd) {
                // `poll` uses the same bits as the low 15 of `epoll`.
                Some(Ok(flags)) => {
                    let wanted = entry.events | POLLERR | POLLHUP;
                    c_short::try_from(flags & 0x7fff).unwrap_or_default() & wanted
                }
                _ => POLLNVAL,
            };
            ready += c_int::from(entry.revents != 0);
        }
        ready
    })
}

/// # Safety
///
/// `time` must be null or readable.
unsafe fn read_timeout(time: *const timespec) -> Option<Duration> {
    // SAFETY: `time` is null or points to a readable `timespec`.
    unsafe { time.as_ref() }.and_then(|time| duration(*time))
}

stand_in! {
    epoll_create1(_flags: c_int) -> c_int = to_libc_result(syscall::poll_instance());
    epoll_create(_size: c_int) -> c_int = to_libc_result(syscall::poll_instance());
    epoll_ctl(
        epoll: c_int, operation: c_int, descriptor: c_int, event: *mut epoll_event
    ) -> c_int = control(epoll, operation, descriptor, event);
    epoll_wait(epoll: c_int, events: *mut epoll_event, max: c_int, timeout_ms: c_int) -> c_int =
        wait_for_events(epoll, events, max, milliseconds(timeout_ms));
    eventfd(value: c_uint, flags: c_int) -> c_int =
        to_libc_result(syscall::counter(value, flags & EFD_NONBLOCK != 0));
    poll(entries: *mut pollfd, count: nfds_t, timeout_ms: c_int) -> c_int =
        poll_all(entries, count, milliseconds(timeout_ms));

    // No signal interrupts a host, so the mask is ignored.
    epoll_pwait(
        epoll: c_int, events: *mut epoll_event, max: c_int, timeout_ms: c_int,
        _signals: *const sigset_t
    ) -> c_int = wait_for_events(epoll, events, max, milliseconds(timeout_ms));
    ppoll(
        entries: *mut pollfd, count: nfds_t, timeout: *const timespec, _signals: *const sigset_t
    ) -> c_int = poll_all(entries, count, read_timeout(timeout));
}

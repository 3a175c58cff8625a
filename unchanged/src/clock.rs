//! Clocks and sleeping.

use std::time::Duration;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::threads;
use libc::{c_int, c_uint, clockid_t, time_t, timespec, timeval, timezone};

use crate::parking;
use crate::stand_in::stand_in;

/// Reads a clock of the calling host. Returns `None` outside a host, or if the clock is not simulated.
fn host_time(clock: clockid_t) -> Option<Duration> {
    match clock {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI => machine::wall(),
        libc::CLOCK_MONOTONIC | libc::CLOCK_MONOTONIC_RAW | libc::CLOCK_MONOTONIC_COARSE => {
            machine::monotonic()
        }
        libc::CLOCK_BOOTTIME => machine::boot_time(),
        _ => None,
    }
}

/// Reads a clock for the program, which may be polling it in a loop.
fn polled(clock: clockid_t) -> Option<Duration> {
    threads::count_clock_read();
    host_time(clock).or_else(parking::clock_override)
}

pub(crate) fn seconds(time: Duration) -> time_t {
    time_t::try_from(time.as_secs()).unwrap_or(time_t::MAX)
}

/// Returns `None` for a `timespec` that libc rejects.
pub(crate) fn duration(time: timespec) -> Option<Duration> {
    let nanoseconds = u32::try_from(time.tv_nsec).ok().filter(|ns| *ns < 1_000_000_000)?;
    Some(Duration::new(u64::try_from(time.tv_sec).ok()?, nanoseconds))
}

/// # Safety
///
/// `time` must be writable.
unsafe fn read_clock(clock: clockid_t, time: *mut timespec) -> Option<c_int> {
    let now = polled(clock)?;
    let now = timespec { tv_sec: seconds(now), tv_nsec: now.subsec_nanos().into() };
    // SAFETY: `time` points to a writable `timespec`.
    unsafe { time.write(now) };
    Some(0)
}

/// # Safety
///
/// `time` must be writable.
unsafe fn read_wall_clock(time: *mut timeval) -> Option<c_int> {
    let now = polled(libc::CLOCK_REALTIME)?;
    let now = timeval { tv_sec: seconds(now), tv_usec: now.subsec_micros().into() };
    // SAFETY: `time` points to a writable `timeval`.
    unsafe { time.write(now) };
    Some(0)
}

/// # Safety
///
/// `time` must be null or writable.
unsafe fn read_seconds(time: *mut time_t) -> Option<time_t> {
    let now = seconds(polled(libc::CLOCK_REALTIME)?);
    if !time.is_null() {
        // SAFETY: `time` is not null, so it is writable.
        unsafe { time.write(now) };
    }
    Some(now)
}

/// Sleeps for `time`, or until the clock `until` reaches it.
///
/// # Safety
///
/// `time` must be readable.
unsafe fn suspend(until: Option<clockid_t>, time: *const timespec) -> Option<c_int> {
    // SAFETY: `time` points to a readable `timespec`.
    let time = duration(unsafe { time.read() })?;
    let time = match until {
        None => time,
        Some(clock) => time.saturating_sub(host_time(clock)?),
    };
    threads::sleep(time).then_some(0)
}

stand_in! {
    clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int = read_clock(clock, time);
    gettimeofday(time: *mut timeval, _zone: *mut timezone) -> c_int = read_wall_clock(time);
    time(time: *mut time_t) -> time_t = read_seconds(time);
    sleep(seconds: c_uint) -> c_uint = threads::sleep(Duration::from_secs(seconds.into())).then_some(0);
    usleep(time_us: c_uint) -> c_int = threads::sleep(Duration::from_micros(time_us.into())).then_some(0);
    nanosleep(request: *const timespec, _remaining: *mut timespec) -> c_int = suspend(None, request);
    clock_nanosleep(
        clock: clockid_t, flags: c_int, request: *const timespec, _remaining: *mut timespec
    ) -> c_int = suspend((flags & libc::TIMER_ABSTIME != 0).then_some(clock), request);
}

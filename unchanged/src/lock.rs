//! The pthread mutexes and condition variables that C libraries use. A thread that blocks on one gives up its turn. The
//! locks of `std` use a [`futex`](crate::futex) instead.

use std::sync::atomic::{AtomicI32, Ordering};
use std::time::Duration;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::threads::{self, Awaits, Waited};
use libc::{EBUSY, ETIMEDOUT, c_int, clockid_t, pthread_cond_t, pthread_mutex_t, timespec};

use crate::clock::{duration, seconds};
use crate::futex::{ANY, NATIVE_WAIT};
use crate::real::real;
use crate::stand_in::stand_in;

type MutexFunction = unsafe extern "C" fn(*mut pthread_mutex_t) -> c_int;

/// Locks a mutex on a host. Returns `None` if the real call must be made.
///
/// # Safety
///
/// `mutex` must point to an initialised mutex.
unsafe fn lock(mutex: *mut pthread_mutex_t) -> Option<c_int> {
    if threads::is_alone()? {
        return None;
    }
    loop {
        let status = real!(pthread_mutex_trylock(mutex) as MutexFunction);
        if status != EBUSY {
            return Some(status);
        }
        // SAFETY: `mutex` points to an initialised mutex.
        let holder = unsafe { holder(mutex) };
        // A holder outside the world runs in real time, so simulated time must not pass.
        if !threads::is_of_world(holder)? {
            let status = lock_within(mutex, NATIVE_WAIT);
            if status != ETIMEDOUT {
                return Some(status);
            }
        } else if threads::wait(Awaits::Wake { address: mutex.addr(), bits: ANY }, None)?
            == Waited::CannotEnd
        {
            return None; // A real deadlock, which the sweep's watchdog detects.
        }
    }
}

/// The id of the thread that holds a mutex, or 0.
///
/// # Safety
///
/// `mutex` must point to an initialised mutex.
unsafe fn holder(mutex: *mut pthread_mutex_t) -> c_int {
    // SAFETY: glibc's mutex has the owner's id as its third `int`. Other threads write it, so the load is atomic.
    unsafe { AtomicI32::from_ptr(mutex.cast::<c_int>().add(2)) }.load(Ordering::Relaxed)
}

/// Locks a mutex with a timeout in real time.
fn lock_within(mutex: *mut pthread_mutex_t, time: Duration) -> c_int {
    let mut now = timespec { tv_sec: 0, tv_nsec: 0 };
    real!(clock_gettime(libc::CLOCK_REALTIME, &raw mut now)
        as unsafe extern "C" fn(clockid_t, *mut timespec) -> c_int);
    let until = duration(now).unwrap_or_default() + time;
    let until = timespec { tv_sec: seconds(until), tv_nsec: until.subsec_nanos().into() };
    real!(pthread_mutex_timedlock(mutex, &raw const until)
        as unsafe extern "C" fn(*mut pthread_mutex_t, *const timespec) -> c_int)
}

/// Unlocks a mutex and wakes a simulated waiter on any host.
fn unlock(mutex: *mut pthread_mutex_t) -> c_int {
    let result = real!(pthread_mutex_unlock(mutex) as MutexFunction);
    threads::wake(mutex.addr(), ANY, 1);
    result
}

/// Waits on a condition variable. Returns `None` if the real call must be made.
///
/// # Safety
///
/// `mutex` must point to a mutex that this thread holds.
unsafe fn wait_for(
    condition: *mut pthread_cond_t,
    mutex: *mut pthread_mutex_t,
    until: Option<Duration>,
) -> Option<c_int> {
    if threads::is_alone()? && until.is_none() {
        return None; // Only a thread outside the world can wake this one.
    }
    // No other thread runs between the unlock and the wait, so no signal is lost.
    unlock(mutex);
    let waited = threads::wait(Awaits::Wake { address: condition.addr(), bits: ANY }, until);
    // SAFETY: `mutex` is valid, and this thread has just released it.
    let locked = unsafe { pthread_mutex_lock(mutex) };
    match waited? {
        Waited::Came => Some(locked),
        Waited::TimedOut => Some(ETIMEDOUT),
        Waited::CannotEnd => None, // A real deadlock, which the sweep's watchdog detects.
    }
}

/// Like [`wait_for`], with a deadline. The condition variable's clock is opaque, so the deadline is taken to refer to
/// the clock that it is closer to.
///
/// # Safety
///
/// `mutex` must point to a mutex that this thread holds, and `time` must be readable.
unsafe fn wait_until(
    condition: *mut pthread_cond_t,
    mutex: *mut pthread_mutex_t,
    time: *const timespec,
) -> Option<c_int> {
    let (monotonic, wall) = (machine::monotonic()?, machine::wall()?);
    // SAFETY: `time` points to a readable `timespec`.
    let time = duration(unsafe { time.read() })?;
    let is_wall = time.abs_diff(wall) < time.abs_diff(monotonic);
    let until = if is_wall { monotonic + time.saturating_sub(wall) } else { time };
    // SAFETY: this thread holds `mutex`.
    unsafe { wait_for(condition, mutex, Some(until)) }
}

/// Wakes simulated waiters. The real call is always made too, for threads outside the world.
fn wake(condition: *mut pthread_cond_t, at_most: usize) -> Option<c_int> {
    threads::wake(condition.addr(), ANY, at_most);
    None
}

stand_in! {
    pthread_mutex_lock(mutex: *mut pthread_mutex_t) -> c_int = lock(mutex);
    pthread_mutex_unlock(mutex: *mut pthread_mutex_t) -> c_int = Some(unlock(mutex));
    pthread_cond_wait(condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t) -> c_int =
        wait_for(condition, mutex, None);
    pthread_cond_timedwait(
        condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t, time: *const timespec
    ) -> c_int = wait_until(condition, mutex, time);
    pthread_cond_clockwait(
        condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t, _clock: clockid_t,
        time: *const timespec
    ) -> c_int = wait_until(condition, mutex, time);
    pthread_cond_signal(condition: *mut pthread_cond_t) -> c_int = wake(condition, 1);
    pthread_cond_broadcast(condition: *mut pthread_cond_t) -> c_int = wake(condition, usize::MAX);
}

//! Locks of pthreads, which libraries have that are written in C: who waits for one that another thread of the host
//! holds gives his turn away. The locks of `std` are no such ones: see [`futex`](crate::futex).

use std::sync::atomic::{AtomicI32, Ordering};
use std::time::Duration;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::threads::{self, Awaits, Waited};
use libc::{EBUSY, ETIMEDOUT, c_int, clockid_t, pthread_cond_t, pthread_mutex_t, timespec};

use crate::clock::{duration, seconds};
use crate::futex::{A_MOMENT, ANY};
use crate::real::real;
use crate::stand_in::stand_in;

type OnMutex = unsafe extern "C" fn(*mut pthread_mutex_t) -> c_int;

/// Takes a lock on a host; `None` if the real call has to be made.
fn lock(mutex: *mut pthread_mutex_t) -> Option<c_int> {
    if threads::is_alone()? {
        return None;
    }
    loop {
        let taken = real!(pthread_mutex_trylock(mutex) as OnMutex);
        if taken != EBUSY {
            return Some(taken);
        }
        // Whoever is outside of the world goes on in real time, and no time of the world may pass meanwhile.
        if !threads::is_of_world(holder(mutex))? {
            let taken = lock_within(mutex, A_MOMENT);
            if taken != ETIMEDOUT {
                return Some(taken);
            }
        } else if threads::wait(Awaits::Wake { address: mutex.addr(), bits: ANY }, None)?
            == Waited::CannotEnd
        {
            return None; // It is a real deadlock, which a sweep notices from outside.
        }
    }
}

/// The number of the thread that holds a lock; 0 if none does.
fn holder(mutex: *mut pthread_mutex_t) -> c_int {
    // SAFETY: it is a mutex, as whoever wants to lock it says. In glibc the third number in it names its holder, which is
    // what debuggers go by. Others may change it at any time, so it is read at once.
    unsafe { AtomicI32::from_ptr(mutex.cast::<c_int>().add(2)) }.load(Ordering::Relaxed)
}

/// Waits for a lock in real time.
fn lock_within(mutex: *mut pthread_mutex_t, time: Duration) -> c_int {
    let mut now = timespec { tv_sec: 0, tv_nsec: 0 };
    real!(clock_gettime(libc::CLOCK_REALTIME, &raw mut now)
        as unsafe extern "C" fn(clockid_t, *mut timespec) -> c_int);
    let until = duration(now).unwrap_or_default() + time;
    let until = timespec { tv_sec: seconds(until), tv_nsec: until.subsec_nanos().into() };
    real!(pthread_mutex_timedlock(mutex, &raw const until)
        as unsafe extern "C" fn(*mut pthread_mutex_t, *const timespec) -> c_int)
}

/// Gives a lock back, and wakes who waits for it on any host.
fn unlock(mutex: *mut pthread_mutex_t) -> c_int {
    let result = real!(pthread_mutex_unlock(mutex) as OnMutex);
    threads::wake(mutex.addr(), ANY, 1);
    result
}

/// Waits on a host; `None` if the real call has to be made.
///
/// # Safety
///
/// `mutex` is one.
unsafe fn wait_for(
    condition: *mut pthread_cond_t,
    mutex: *mut pthread_mutex_t,
    until: Option<Duration>,
) -> Option<c_int> {
    if threads::is_alone()? && until.is_none() {
        return None; // Only somebody outside of the world can wake him.
    }
    // Nobody else has a turn between the two, so no signal can get lost.
    unlock(mutex);
    let waited = threads::wait(Awaits::Wake { address: condition.addr(), bits: ANY }, until);
    // SAFETY: the caller says that it is a mutex.
    let locked = unsafe { pthread_mutex_lock(mutex) };
    match waited? {
        Waited::Came => Some(locked),
        Waited::TimedOut => Some(ETIMEDOUT),
        Waited::CannotEnd => None, // It is a real deadlock, which a sweep notices from outside.
    }
}

/// The same until a time. By which clock that is, only the condition itself knows. But one shows millions of seconds and
/// the other billions.
///
/// # Safety
///
/// `mutex` is one, and `time` can be read.
unsafe fn wait_until(
    condition: *mut pthread_cond_t,
    mutex: *mut pthread_mutex_t,
    time: *const timespec,
) -> Option<c_int> {
    let (monotonic, wall) = (machine::monotonic()?, machine::wall()?);
    // SAFETY: the caller says that it can be read.
    let time = duration(unsafe { time.read() })?;
    let is_wall = time.abs_diff(wall) < time.abs_diff(monotonic);
    let until = if is_wall { monotonic + time.saturating_sub(wall) } else { time };
    // SAFETY: the caller says so.
    unsafe { wait_for(condition, mutex, Some(until)) }
}

/// Somebody outside of the world may wait there, too, so the real call is always made.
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

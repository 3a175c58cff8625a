//! Waiting to be woken by another thread: what mutexes, condition variables, channels and `park` end in.

use std::ptr::{null, null_mut};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::threads::{self, Awaits, Waited};
use libc::{EAGAIN, ETIMEDOUT, c_int, c_long, timespec};

use crate::call::{errno, set_errno};
use crate::clock::duration;
use crate::contention::{Contended, contended};
use crate::real::real;
use crate::runnable::RunnableThreads;

/// Which waits end with a call that names no bits.
pub(crate) const ANY: u32 = !0;

/// For so long somebody outside of the world is given to let go of a lock, before it is looked who else could. Such a one
/// holds it for moments only: it is around what all the process has in common, such as standard output.
pub(crate) const A_MOMENT: Duration = Duration::from_millis(10);

/// After so many moments in vain nobody outside holds the lock: the threads of the host keep each other from going on.
const MOMENTS_MAX: u32 = 20;

/// The command and expected value with which `parking_lot` parks a thread.
const PARKING_LOT_WAIT: (c_int, u32) = (libc::FUTEX_WAIT, 1);

/// The real call.
fn really(
    address: *const AtomicU32,
    operation: c_int,
    value: u32,
    timeout: *const timespec,
    bits: u32,
) -> c_long {
    real!(syscall(libc::SYS_futex, address, operation, value, timeout, null_mut::<u32>(), bits)
        as unsafe extern "C" fn(c_long, ...) -> c_long)
}

/// Waits in real time while there is this value. Returns `false` if the wait timed out.
pub(crate) fn wait_really(word: &AtomicU32, value: u32, at_most: Option<Duration>) -> bool {
    let timeout = at_most.map(|time| timespec {
        tv_sec: time.as_secs().try_into().unwrap_or(libc::time_t::MAX),
        tv_nsec: time.subsec_nanos().into(),
    });
    let timeout = timeout.as_ref().map_or(null(), |timeout| &raw const *timeout);
    really(word, libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG, value, timeout, 0) == 0
        || errno() != ETIMEDOUT
}

/// Wakes who waits so.
pub(crate) fn wake_really(word: &AtomicU32) {
    really(word, libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG, 1, null(), 0);
}

/// A futex call of code on a host; `None` if the real one has to be made.
///
/// # Safety
///
/// As for the system call: there is a number at `address`, and what waits waits until a time at `timeout`, or that is
/// null.
pub(crate) unsafe fn futex(
    address: *const AtomicU32,
    operation: c_int,
    value: u32,
    timeout: *const timespec,
    bits: u32,
) -> Option<c_long> {
    let command = operation & !(libc::FUTEX_PRIVATE_FLAG | libc::FUTEX_CLOCK_REALTIME);
    let bits = match command {
        libc::FUTEX_WAIT | libc::FUTEX_WAKE => ANY,
        libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAKE_BITSET => bits,
        _ => return None,
    };
    if matches!(command, libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET) {
        let at_most = usize::try_from(value).unwrap_or(usize::MAX);
        let woken = threads::wake(address.addr(), bits, at_most)?;
        // Somebody outside of the world may wait there, too.
        let left = u32::try_from(at_most - woken).unwrap_or(0);
        let others = if left > 0 { really(address, operation, left, null(), bits) } else { 0 };
        if woken == 0 && others == 0 {
            threads::missed_wake(address.addr());
        }
        return Some(c_long::try_from(woken).unwrap_or(c_long::MAX).saturating_add(others.max(0)));
    }
    let now = machine::monotonic()?;
    let until = if timeout.is_null() {
        None
    } else {
        // SAFETY: the caller says so, and it is not null.
        let time = duration(unsafe { timeout.read() })?;
        Some(match (command, operation & libc::FUTEX_CLOCK_REALTIME) {
            (libc::FUTEX_WAIT, _) => now.saturating_add(time),
            (_, 0) => time,
            _ => now.saturating_add(time.saturating_sub(machine::wall()?)),
        })
    };
    // SAFETY: the caller says that there is a number, and that others may change it at any time.
    let word = unsafe { &*address };
    let failed = |reason| {
        set_errno(reason);
        Some(-1)
    };
    if word.load(Ordering::SeqCst) != value {
        return failed(EAGAIN);
    }
    if until.is_none() {
        if threads::is_alone()? {
            return None; // Only somebody outside of the world can wake him.
        }
        if is_of_a_lock(value) {
            return wait_for_lock(word, value, bits, threads::knows(address.addr())?);
        }
        if (command, value) == PARKING_LOT_WAIT {
            match contended() {
                Some(Contended::Bucket) => return None,
                // The word belongs to the thread, so earlier waits on it say nothing about this lock.
                Some(Contended::Lock) => return wait_for_lock(word, value, bits, false),
                Some(Contended::Condition) | None => {}
            }
        }
    }
    match threads::wait(Awaits::Wake { address: address.addr(), bits }, until)? {
        Waited::Came => Some(0),
        Waited::TimedOut => failed(ETIMEDOUT),
        Waited::CannotEnd => None, // It is a real deadlock, which a sweep notices from outside.
    }
}

/// Waits until a lock has another value. Nobody knows who holds it: a thread of this world, which lets go in simulated
/// time, or somebody outside, who does so in real time and wakes nobody here. So it waits in both, by turns.
/// A lock that `is_known` was held inside this world before, so the simulated wait comes first.
fn wait_for_lock(word: &AtomicU32, value: u32, bits: u32, mut is_known: bool) -> Option<c_long> {
    let address = word.as_ptr().addr();
    // A condition variable's counter can look like a lock. Waiting for its holder would only waste real time.
    let mut moments = if contended() == Some(Contended::Condition) { MOMENTS_MAX } else { 0 };
    let mut patience = Duration::from_millis(1);
    loop {
        if !std::mem::take(&mut is_known) {
            if moments < MOMENTS_MAX {
                moments += 1;
                if wait_really(word, value, Some(A_MOMENT))
                    || moments == 1 && wait_for_preempted_holder(word, value)
                {
                    return Some(0);
                }
            }
            if word.load(Ordering::SeqCst) != value {
                return Some(0);
            }
        }
        let until = machine::monotonic()?.saturating_add(patience);
        if threads::wait(Awaits::Wake { address, bits }, Some(until))? != Waited::TimedOut {
            return Some(0);
        }
        patience = patience.saturating_mul(2);
    }
}

/// Waits in real time for as long as the lock's holder may be waiting for a CPU. Returns whether it was released.
fn wait_for_preempted_holder(word: &AtomicU32, value: u32) -> bool {
    // The second round covers a waiter that the holder woke, which has to wake this thread in turn.
    for _ in 0..2 {
        let mut others = RunnableThreads::now();
        while !others.have_progressed() {
            if wait_really(word, value, Some(Duration::from_millis(1))) {
                return true;
            }
        }
    }
    false
}

/// Whether whoever waits while there is this value waits for a lock of `std`: a mutex for which others wait, something
/// that is being initialised, or a lock for reading and writing. Others can have the same value by chance.
fn is_of_a_lock(value: u32) -> bool {
    const MUTEX: u32 = 2;
    const ONCE: u32 = 5;
    const WAITING: u32 = 3 << 30;
    const PARKED: u32 = u32::MAX;
    matches!(value, MUTEX | ONCE) || (value & WAITING != 0 && value != PARKED)
}

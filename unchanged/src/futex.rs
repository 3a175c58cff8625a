//! Futexes, which underlie mutexes, condition variables, channels and `park`.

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

/// The bitset that matches every waiter.
pub(crate) const ANY: u32 = !0;

/// The real time to wait for a lock's holder outside the world before simulated threads run. Such locks guard
/// process-wide state, such as standard output, and are held briefly.
pub(crate) const NATIVE_WAIT: Duration = Duration::from_millis(10);

/// After this many real waits, the holder is assumed to be inside the world.
const NATIVE_WAITS_MAX: u32 = 20;

/// The command and expected value with which `parking_lot` parks a thread.
const PARKING_LOT_WAIT: (c_int, u32) = (libc::FUTEX_WAIT, 1);

fn native_futex(
    address: *const AtomicU32,
    operation: c_int,
    value: u32,
    timeout: *const timespec,
    bits: u32,
) -> c_long {
    real!(syscall(libc::SYS_futex, address, operation, value, timeout, null_mut::<u32>(), bits)
        as unsafe extern "C" fn(c_long, ...) -> c_long)
}

/// Waits in real time while `word` holds `value`. Returns `false` if the wait timed out.
pub(crate) fn native_wait(word: &AtomicU32, value: u32, at_most: Option<Duration>) -> bool {
    let timeout = at_most.map(|time| timespec {
        tv_sec: time.as_secs().try_into().unwrap_or(libc::time_t::MAX),
        tv_nsec: time.subsec_nanos().into(),
    });
    let timeout = timeout.as_ref().map_or(null(), |timeout| &raw const *timeout);
    native_futex(word, libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG, value, timeout, 0) == 0
        || errno() != ETIMEDOUT
}

/// Wakes one thread in [`native_wait`].
pub(crate) fn native_wake(word: &AtomicU32) {
    native_futex(word, libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG, 1, null(), 0);
}

/// Simulates a futex call. Returns `None` if the real call must be made.
///
/// # Safety
///
/// `address` must point to a live futex word. For a wait, `timeout` must be null or readable.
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
        // Threads outside the world may be waiting too.
        let left = u32::try_from(at_most - woken).unwrap_or(0);
        let others =
            if left > 0 { native_futex(address, operation, left, null(), bits) } else { 0 };
        if woken == 0 && others == 0 {
            threads::missed_wake(address.addr());
        }
        return Some(c_long::try_from(woken).unwrap_or(c_long::MAX).saturating_add(others.max(0)));
    }
    let now = machine::monotonic()?;
    let until = if timeout.is_null() {
        None
    } else {
        // SAFETY: this is a wait and `timeout` is not null, so it is readable.
        let time = duration(unsafe { timeout.read() })?;
        Some(match (command, operation & libc::FUTEX_CLOCK_REALTIME) {
            (libc::FUTEX_WAIT, _) => now.saturating_add(time),
            (_, 0) => time,
            _ => now.saturating_add(time.saturating_sub(machine::wall()?)),
        })
    };
    // SAFETY: a futex word is aligned, outlives the wait, and is only accessed atomically.
    let word = unsafe { &*address };
    let failed = |code| {
        set_errno(code);
        Some(-1)
    };
    if word.load(Ordering::SeqCst) != value {
        return failed(EAGAIN);
    }
    if until.is_none() {
        if threads::is_alone()? {
            return None; // Only a thread outside the world can wake this one.
        }
        if is_lock_value(value) {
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
        Waited::CannotEnd => None, // A real deadlock, which the sweep's watchdog detects.
    }
}

/// Waits until a lock's word changes. The holder may be a simulated thread, which releases it in simulated time, or an
/// outside thread, which releases it in real time without waking simulated waiters. So the two kinds of wait alternate.
///
/// If `is_known`, the lock was held inside this world before, and the simulated wait comes first.
fn wait_for_lock(word: &AtomicU32, value: u32, bits: u32, mut is_known: bool) -> Option<c_long> {
    let address = word.as_ptr().addr();
    // A condition variable's counter can look like a lock. Waiting for its holder would only waste real time.
    let mut native_waits =
        if contended() == Some(Contended::Condition) { NATIVE_WAITS_MAX } else { 0 };
    let mut backoff = Duration::from_millis(1);
    loop {
        if !std::mem::take(&mut is_known) {
            if native_waits < NATIVE_WAITS_MAX {
                native_waits += 1;
                if native_wait(word, value, Some(NATIVE_WAIT))
                    || native_waits == 1 && wait_for_preempted_holder(word, value)
                {
                    return Some(0);
                }
            }
            if word.load(Ordering::SeqCst) != value {
                return Some(0);
            }
        }
        let until = machine::monotonic()?.saturating_add(backoff);
        if threads::wait(Awaits::Wake { address, bits }, Some(until))? != Waited::TimedOut {
            return Some(0);
        }
        backoff = backoff.saturating_mul(2);
    }
}

/// Waits in real time for as long as the lock's holder may be waiting for a CPU. Returns whether it was released.
fn wait_for_preempted_holder(word: &AtomicU32, value: u32) -> bool {
    // The second round covers a waiter that the holder woke, which has to wake this thread in turn.
    for _ in 0..2 {
        let mut others = RunnableThreads::now();
        while !others.have_progressed() {
            if native_wait(word, value, Some(Duration::from_millis(1))) {
                return true;
            }
        }
    }
    false
}

/// Whether `value` looks like a contended `Mutex`, `Once` or `RwLock` of `std`. Other futexes can match by chance.
fn is_lock_value(value: u32) -> bool {
    const MUTEX: u32 = 2;
    const ONCE: u32 = 5;
    const WAITING: u32 = 3 << 30;
    const PARKED: u32 = u32::MAX;
    matches!(value, MUTEX | ONCE) || (value & WAITING != 0 && value != PARKED)
}

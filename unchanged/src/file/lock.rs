//! Whole-file and byte-range locks.

use std::ops::Range;
use std::time::Duration;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::Answer;
use holdover_engine::world::syscall::file::{self, Lock};
use holdover_engine::world::syscall::threads::{self, Awaits};
use libc::{
    EAGAIN, EDEADLK, EINVAL, F_GETLK, F_OFD_GETLK, F_OFD_SETLK, F_OFD_SETLKW, F_RDLCK, F_SETLK,
    F_SETLKW, F_UNLCK, F_WRLCK, LOCK_EX, LOCK_NB, LOCK_SH, LOCK_UN, SEEK_CUR, SEEK_END, SEEK_SET,
    c_int, c_short, off_t,
};

use super::{error, if_simulated, stand_in};
use crate::block::deadline;
use crate::call::to_libc_status;

/// Releasing a lock wakes no thread, so waiters poll at this interval.
const RETRY_INTERVAL: Duration = Duration::from_millis(1);

/// Takes a lock, retrying if the call may block.
fn lock(name: &str, may_wait: bool, mut lock: impl FnMut() -> Answer<()>) -> Answer<()> {
    loop {
        let answer = lock()?;
        let is_taken = matches!(&answer, Err(error) if error.raw_os_error() == Some(EAGAIN));
        if !is_taken || !may_wait {
            return Some(answer);
        }
        if threads::is_first()? {
            let what = format!("a blocking `{name}` on the runtime's thread");
            machine::refuse(&what, "a non-blocking lock or `spawn_blocking`");
            return Some(Err(error(EDEADLK)));
        }
        threads::wait(Awaits::Deadline, deadline(Some(RETRY_INTERVAL)))?;
    }
}

fn lock_file(descriptor: c_int, operation: c_int) -> Option<c_int> {
    if_simulated(descriptor, || {
        let kind = match operation & !LOCK_NB {
            LOCK_SH => Lock::Shared,
            LOCK_EX => Lock::Exclusive,
            LOCK_UN => Lock::None,
            _ => return to_libc_status(Some(Err(error(EINVAL)))),
        };
        to_libc_status(lock("flock", operation & LOCK_NB == 0, || file::lock(descriptor, kind)))
    })
}

/// Whether an `fcntl` command takes a `flock`.
pub(crate) fn is_lock_command(command: c_int) -> bool {
    matches!(command, F_GETLK | F_SETLK | F_SETLKW | F_OFD_GETLK | F_OFD_SETLK | F_OFD_SETLKW)
}

/// Handles the lock commands of `fcntl`.
///
/// # Safety
///
/// `flock` must be readable and writable, and all its fields except `l_pid` initialised.
pub(crate) unsafe fn lock_range(
    descriptor: c_int,
    command: c_int,
    flock: *mut libc::flock,
) -> Option<c_int> {
    // SAFETY: these four fields are initialised. `l_pid` may not be, so no reference to the whole is made.
    let request = unsafe {
        let libc::flock { l_type, l_whence, l_start, l_len, .. } = *flock;
        libc::flock { l_type, l_whence, l_start, l_len, l_pid: 0 }
    };
    let is_process_lock = matches!(command, F_GETLK | F_SETLK | F_SETLKW);
    let kind = match c_int::from(request.l_type) {
        F_RDLCK => Lock::Shared,
        F_WRLCK => Lock::Exclusive,
        F_UNLCK => Lock::None,
        _ => return to_libc_status(Some(Err(error(EINVAL)))),
    };
    let Some(range) = range(descriptor, &request) else {
        return to_libc_status(Some(Err(error(EINVAL))));
    };
    if matches!(command, F_GETLK | F_OFD_GETLK) {
        let found = file::lock_in_the_way(descriptor, is_process_lock, kind, range)?;
        // SAFETY: `flock` is writable.
        return to_libc_status(Some(found.map(|found| unsafe { write_conflict(found, flock) })));
    }
    to_libc_status(lock("fcntl", matches!(command, F_SETLKW | F_OFD_SETLKW), || {
        file::lock_range(descriptor, is_process_lock, kind, range.clone())
    }))
}

/// # Safety
///
/// `flock` must be writable.
unsafe fn write_conflict(conflict: Option<(Lock, Range<u64>)>, flock: *mut libc::flock) {
    let Some((kind, range)) = conflict else {
        // SAFETY: `flock` is writable.
        unsafe { (*flock).l_type = short(F_UNLCK) };
        return;
    };
    let conflict = libc::flock {
        l_type: short(if kind == Lock::Shared { F_RDLCK } else { F_WRLCK }),
        l_whence: short(SEEK_SET),
        l_start: range.start.cast_signed(),
        l_len: if range.end == u64::MAX { 0 } else { (range.end - range.start).cast_signed() },
        l_pid: -1, // As for a lock that an open file description owns.
    };
    // SAFETY: `flock` is writable.
    unsafe { flock.write(conflict) };
}

fn short(value: c_int) -> c_short {
    c_short::try_from(value).unwrap_or(0)
}

/// The byte range of a lock. A length of zero means that it has no end.
fn range(descriptor: c_int, request: &libc::flock) -> Option<Range<u64>> {
    let from: off_t = match c_int::from(request.l_whence) {
        SEEK_SET => 0,
        SEEK_CUR => {
            let here = file::seek(descriptor, std::io::SeekFrom::Current(0))?.ok()?;
            here.cast_signed()
        }
        SEEK_END => file::stat(descriptor)?.ok()?.length.cast_signed(),
        _ => return None,
    };
    let start = from.checked_add(request.l_start)?;
    let end = start.checked_add(request.l_len)?;
    // A negative length covers the bytes before the start.
    let (start, end) = if request.l_len < 0 { (end, start) } else { (start, end) };
    let start = u64::try_from(start).ok()?;
    Some(start..if request.l_len == 0 { u64::MAX } else { u64::try_from(end).ok()? })
}

stand_in! {
    flock(descriptor: c_int, operation: c_int) -> c_int = lock_file(descriptor, operation),
        has_effect = operation & LOCK_EX != 0;
}

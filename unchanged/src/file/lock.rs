//! Locks on files, whole and in part.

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

use super::{about, error, stand_in};
use crate::block::deadline;
use crate::call::done;

/// Nobody says when a lock is given back, so whoever waits for one tries again after so long.
const AGAIN_AFTER: Duration = Duration::from_millis(1);

/// Tries to lock, again and again if the call may wait.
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
        threads::wait(Awaits::Deadline, deadline(Some(AGAIN_AFTER)))?;
    }
}

fn lock_file(descriptor: c_int, operation: c_int) -> Option<c_int> {
    about(descriptor, || {
        let kind = match operation & !LOCK_NB {
            LOCK_SH => Lock::Shared,
            LOCK_EX => Lock::Exclusive,
            LOCK_UN => Lock::None,
            _ => return done(Some(Err(error(EINVAL)))),
        };
        done(lock("flock", operation & LOCK_NB == 0, || file::lock(descriptor, kind)))
    })
}

/// Whether a command of `fcntl` is about locks.
pub(crate) fn is_about_locks(command: c_int) -> bool {
    matches!(command, F_GETLK | F_SETLK | F_SETLKW | F_OFD_GETLK | F_OFD_SETLK | F_OFD_SETLKW)
}

/// The commands of `fcntl` that are about locks.
///
/// # Safety
///
/// The lock can be read and written.
pub(crate) unsafe fn lock_range(
    descriptor: c_int,
    command: c_int,
    wanted: *mut libc::flock,
) -> Option<c_int> {
    // SAFETY: the caller says so.
    let wanted = unsafe { &mut *wanted };
    let is_of_process = matches!(command, F_GETLK | F_SETLK | F_SETLKW);
    let kind = match c_int::from(wanted.l_type) {
        F_RDLCK => Lock::Shared,
        F_WRLCK => Lock::Exclusive,
        F_UNLCK => Lock::None,
        _ => return done(Some(Err(error(EINVAL)))),
    };
    let Some(range) = range(descriptor, wanted) else { return done(Some(Err(error(EINVAL)))) };
    if matches!(command, F_GETLK | F_OFD_GETLK) {
        let found = file::lock_in_the_way(descriptor, is_of_process, kind, range)?;
        return done(Some(found.map(|found| tell(found, wanted))));
    }
    done(lock("fcntl", matches!(command, F_SETLKW | F_OFD_SETLKW), || {
        file::lock_range(descriptor, is_of_process, kind, range.clone())
    }))
}

fn tell(found: Option<(Lock, Range<u64>)>, room: &mut libc::flock) {
    let Some((kind, range)) = found else {
        room.l_type = short(F_UNLCK);
        return;
    };
    room.l_type = short(if kind == Lock::Shared { F_RDLCK } else { F_WRLCK });
    room.l_whence = short(SEEK_SET);
    room.l_start = range.start.cast_signed();
    room.l_len = if range.end == u64::MAX { 0 } else { (range.end - range.start).cast_signed() };
    room.l_pid = -1; // It belongs to no process, but to what is open.
}

fn short(value: c_int) -> c_short {
    c_short::try_from(value).unwrap_or(0)
}

/// From where to where a lock reaches; without an end if its length is zero.
fn range(descriptor: c_int, wanted: &libc::flock) -> Option<Range<u64>> {
    let from: off_t = match c_int::from(wanted.l_whence) {
        SEEK_SET => 0,
        SEEK_CUR => {
            let here = file::seek(descriptor, std::io::SeekFrom::Current(0))?.ok()?;
            here.cast_signed()
        }
        SEEK_END => file::stat(descriptor)?.ok()?.length.cast_signed(),
        _ => return None,
    };
    let start = from.checked_add(wanted.l_start)?;
    let end = start.checked_add(wanted.l_len)?;
    // A negative length is that of what lies before.
    let (start, end) = if wanted.l_len < 0 { (end, start) } else { (start, end) };
    let start = u64::try_from(start).ok()?;
    Some(start..if wanted.l_len == 0 { u64::MAX } else { u64::try_from(end).ok()? })
}

stand_in! {
    flock(descriptor: c_int, operation: c_int) -> c_int = lock_file(descriptor, operation),
        has_effect = operation & LOCK_EX != 0;
}

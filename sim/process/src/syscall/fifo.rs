//! A blocking `open` of a FIFO, which waits for the other end.
//!
//! Most opens go straight to the real kernel. The watchdog finds a thread that sleeps in one, and
//! interrupts it. The call is then repeated here without blocking.

use std::fs;
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileTypeExt as _;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::PollFlags;
use nix::unistd;

use super::call::{Call, Outcome, Step};
use super::channel::open_flags;
use super::poll::poll_now;
use crate::arch::legacy;
use crate::sandbox::View;
use crate::tracee::Tracee;

/// The directory, the address of the path, and the flags.
fn parameters(number: i64, [first, second, third, ..]: [u64; 6]) -> Option<[u64; 3]> {
    let current = libc::AT_FDCWD as u64;
    match number {
        legacy::SYS_open => Some([current, first, second]),
        legacy::SYS_creat => Some([current, first, libc::O_WRONLY as u64]),
        libc::SYS_openat => Some([first, second, third]),
        _ => None,
    }
}

/// Whether a call opens a FIFO. An `open` can also sleep on a slow file system.
pub(crate) fn opens_fifo(
    view: &View,
    tracee: &Tracee,
    (number, arguments): (i64, [u64; 6]),
) -> bool {
    let status = parameters(number, arguments).and_then(|[directory, address, _]| {
        let mut path = tracee.memory().read_path(address).ok()?;
        if path.is_relative() {
            let link = match directory as i32 {
                libc::AT_FDCWD => format!("/proc/{}/cwd", tracee.id),
                descriptor => format!("/proc/{}/fd/{descriptor}", tracee.id),
            };
            path = fs::read_link(link).ok()?.join(path);
        }
        view.entry(&view.canonicalize(&path).ok()?).and_then(fs::symlink_metadata).ok()
    });
    status.is_some_and(|status| status.file_type().is_fifo())
}

/// A waiting reader already has its descriptor, so that a writer finds it. `progress` is its number plus one.
pub(super) fn open(call: &mut Call<'_>) -> Outcome {
    let [directory, address, flags] =
        parameters(call.number, call.arguments).ok_or(Errno::EINVAL)?;
    // Creating a file here would bypass the simulated disk.
    let flags = flags as i32 & !(libc::O_CREAT | libc::O_TRUNC) | libc::O_NONBLOCK;
    call.thread.wait.retries = true;
    let descriptor = match call.thread.wait.progress {
        0 => match call.execute(libc::SYS_openat, &[directory, address, flags as u64]) {
            Err(Errno::ENXIO) => return call.block(Err(Errno::ENXIO)),
            result => result?,
        },
        progress => progress as u64 - 1,
    };
    let file = call.borrow(descriptor)?;
    if flags & libc::O_ACCMODE != libc::O_RDONLY || has_met_writer(&file) {
        fcntl(&file, FcntlArg::F_SETFL(open_flags(&file) - OFlag::O_NONBLOCK))?;
        return Ok(Step::Return(descriptor));
    }
    call.thread.wait.progress = descriptor as usize + 1;
    let step = call.block(Err(Errno::EAGAIN))?;
    if step == Step::Interrupt {
        call.execute(libc::SYS_close, &[descriptor])?;
    }
    Ok(step)
}

/// A writer that has written or left shows as an event. An idle one makes a read of the empty FIFO fail.
fn has_met_writer(reader: &OwnedFd) -> bool {
    reader.try_clone().is_ok_and(|copy| poll_now([&(copy, PollFlags::POLLIN)])[0] != 0)
        || unistd::read(reader, &mut [0]) == Err(Errno::EAGAIN)
}

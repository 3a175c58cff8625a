//! Keeps assertions out of the C library's buffer, where those of a server would stay for ever.
//!
//! The Antithesis SDK for C++ opens `/dev/stderr` with `fopen` and never flushes. glibc flushes each
//! line if `fstat` says that the file is a pseudo-terminal.

use std::os::fd::OwnedFd;

use nix::fcntl::{FcntlArg, fcntl};
use nix::sys::stat::FileStat;

use super::call::Call;

/// The kernel's `O_LARGEFILE`. `open` sets it and `pipe` does not, so a mere copy of the stream lacks it.
const OPENED_BY_PATH: i32 = 0o100_000;

const PSEUDO_TERMINAL_MAJOR: u32 = 136;

/// Changes the status of standard error if the program has opened it again. Loggers append instead.
pub(super) fn disguise(call: &mut Call<'_>, number: u64, file: &OwnedFd, status: &mut FileStat) {
    let is_reopened = |flags| flags & (OPENED_BY_PATH | libc::O_APPEND) == OPENED_BY_PATH;
    if number as i32 > libc::STDERR_FILENO
        && call.machine.output.stream_of(status) == Some(1)
        && fcntl(file, FcntlArg::F_GETFL).is_ok_and(is_reopened)
    {
        status.st_mode = status.st_mode & !libc::S_IFMT | libc::S_IFCHR;
        status.st_rdev = libc::makedev(PSEUDO_TERMINAL_MAJOR, 0);
        call.machine.output.unfinished.has_used_assertion_stream.get_or_insert(false);
    }
}

/// Notes a write to an output stream. Other runtimes may still buffer, which a sweep reports.
pub(super) fn note_write(call: &mut Call<'_>) {
    if let Some(has_used) = &mut call.machine.output.unfinished.has_used_assertion_stream {
        *has_used |= call.arguments[0] as i32 > libc::STDERR_FILENO;
    }
}

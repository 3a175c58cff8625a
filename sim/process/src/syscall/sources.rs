//! Records the real files that a program reads or executes during a sweep.
//!
//! Opening a file does not stop the program, so the first `read` or `fstat` stands for that.

use std::os::fd::OwnedFd;
use std::path::PathBuf;

use nix::fcntl::{FcntlArg, fcntl};
use nix::sys::stat::FileStat;

use super::call::Call;
use crate::arch::legacy;
use crate::machine::disk::stamp;
use crate::sandbox::Reads;

fn reads<'a>(call: &'a Call<'_>) -> Option<&'a Reads> {
    call.machine.reads.as_ref().filter(|reads| !reads.traps_all())
}

/// A file that is open for writing is a log or a database, not a source.
pub(super) fn note_descriptor(call: &Call<'_>, file: &OwnedFd, status: &FileStat) {
    if let Some(reads) = reads(call)
        && status.st_mode & libc::S_IFMT == libc::S_IFREG
        && status.st_dev != call.machine.procfs.device
        && !stamp::is_set(status)
        && fcntl(file, FcntlArg::F_GETFL)
            .is_ok_and(|flags| flags & libc::O_ACCMODE == libc::O_RDONLY)
        && let Some(path) = call.machine.disk.view.recent_path_of(file, status)
    {
        reads.add(&path, false);
    }
}

/// Notes the files that are used without being read: executables, and Python modules that have bytecode.
pub(super) fn note_path(call: &Call<'_>) -> Option<()> {
    let (reads, [first, second, ..]) = (reads(call)?, call.arguments);
    let (directory, address) = match call.number {
        libc::SYS_execve | legacy::SYS_stat => (libc::AT_FDCWD as u64, first),
        libc::SYS_newfstatat if first as i32 == libc::AT_FDCWD => (first, second),
        _ => return None,
    };
    let path = call.path(address).ok()?;
    if call.number == libc::SYS_execve || path.extension()? == "py" {
        let path = if path.is_absolute() { path } else { call.directory(directory)?.join(path) };
        reads.add(&path.components().collect::<PathBuf>(), false);
    }
    Some(())
}

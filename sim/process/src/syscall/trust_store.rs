//! Adds the simulation's certificate authority to the trust stores that a program reads.
//!
//! SDKs ship their own bundles, and no variable reaches all of them. Opening a file does not stop the
//! program, so its first `read` or `fstat` swaps the descriptor for a file in memory. The host's disk
//! does not change.

use std::fs::File;
use std::io::Read as _;
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileExt as _;

use nix::fcntl::{FcntlArg, fcntl};
use nix::sys::stat::FileStat;
use nix::unistd::{Whence, lseek};

use super::call::{Call, has};
use crate::machine::clock::SCRATCH;
use crate::machine::engine::errno;
use crate::sandbox::reopen;

const STORE_BYTES_MAX: i64 = 4 << 20;

/// Replaces the program's descriptor `number` if its `file` is an unread trust store. Returns the new size.
pub(super) fn extend(
    call: &mut Call<'_>,
    number: u64,
    file: &OwnedFd,
    status: &FileStat,
) -> nix::Result<Option<i64>> {
    let Some(contents) = extended_contents(call, file, status) else { return Ok(None) };
    let flags = call.execute(libc::SYS_fcntl, &[number, libc::F_GETFD as u64])?;
    let flags = if has(flags, libc::FD_CLOEXEC) { libc::O_CLOEXEC } else { 0 };
    call.memory.write_array(SCRATCH, b"trust store\0")?;
    let copy = call.execute(libc::SYS_memfd_create, &[SCRATCH, libc::MFD_CLOEXEC.into()])?;
    File::from(call.borrow(copy)?).write_all_at(&contents, 0).map_err(errno)?;
    call.execute(libc::SYS_dup3, &[copy, number, flags as u64])?;
    call.execute(libc::SYS_close, &[copy])?;
    Ok(Some(contents.len() as i64))
}

fn extended_contents(call: &Call<'_>, file: &OwnedFd, status: &FileStat) -> Option<Vec<u8>> {
    let terminator = call.kernel.tls()?;
    if status.st_mode & libc::S_IFMT != libc::S_IFREG
        || !(1..=STORE_BYTES_MAX).contains(&status.st_size)
        || lseek(file, 0, Whence::SeekCur) != Ok(0)
    {
        return None;
    }
    let read = || {
        let (mode, mut contents) =
            (fcntl(file, FcntlArg::F_GETFL).ok()? & libc::O_ACCMODE, Vec::new());
        reopen(file).ok().filter(|_| mode == libc::O_RDONLY)?.read_to_end(&mut contents).ok()?;
        Some(contents)
    };
    let path = call.machine.disk.view.recent_path_of(file, status)?;
    terminator.extend_trust_store(path.file_name()?.to_str()?, &read)
}

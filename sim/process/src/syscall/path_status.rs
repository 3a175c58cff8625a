//! The real status of a path, which is the most frequent question of an interpreter.
//!
//! Running the call in the thread costs a second stop. Once a process has found one file in a
//! directory, the supervisor looks up the others itself.

use std::os::fd::OwnedFd;

use nix::sys::stat::{FileStat, fstat};

use super::call::{Call, has};
use crate::arch::legacy;
use crate::machine::Machine;
use crate::machine::clock::SCRATCH;
use crate::sandbox::Owners;

/// The calls that can change where an existing path leads, or who may follow it.
#[rustfmt::skip]
const INVALIDATING: &[i64] = &[
    libc::SYS_capset, legacy::SYS_chmod, legacy::SYS_chown, libc::SYS_execve, libc::SYS_execveat, libc::SYS_fchmod,
    libc::SYS_fchmodat, libc::SYS_fchown, libc::SYS_fchownat, legacy::SYS_lchown, legacy::SYS_link, libc::SYS_linkat,
    legacy::SYS_rename, libc::SYS_renameat, libc::SYS_renameat2, legacy::SYS_rmdir, legacy::SYS_unlink, libc::SYS_unlinkat,
];

pub(super) fn forget_outdated(call: &Call<'_>) {
    if INVALIDATING.contains(&call.number) {
        call.machine.disk.view.lookups.take();
    }
}

/// Takes the arguments of `fstatat`.
pub(super) fn read(
    call: &mut Call<'_>,
    directory: u64,
    address: u64,
    flags: u64,
) -> nix::Result<FileStat> {
    let is_usual = !has(flags, !(libc::AT_SYMLINK_NOFOLLOW | libc::AT_NO_AUTOMOUNT));
    let (process, path) = (call.thread.process, call.path(address).ok().filter(|_| is_usual));
    let Machine { disk, owners, .. } = &*call.machine;
    let known = path.as_ref().and_then(|path| disk.view.lookups.borrow().status(process, path));
    if let Some(mut status) = known.transpose()?.filter(|status| !owners.may_be_unmapped(status)) {
        owners.translate_real(&mut status);
        return Ok(status);
    }
    call.execute(libc::SYS_newfstatat, &[directory, address, SCRATCH, flags])?;
    let mut status = call.memory.read(SCRATCH)?;
    Owners::translate_mapped(&mut status);
    if let Some(path) = path {
        let Machine { disk, procfs, .. } = &*call.machine;
        let is_ordinary =
            |parent: &OwnedFd| fstat(parent).is_ok_and(|real| real.st_dev != procfs.device);
        let mut lookups = disk.view.lookups.borrow_mut();
        lookups.add(process, &path, |parent| disk.view.locate(parent).ok().filter(is_ordinary));
    }
    Ok(status)
}

//! File status, without the real times, inode numbers, owners and free space.

use std::path::PathBuf;

use nix::sys::stat::{FileStat, fstat};

use super::call::{Call, Outcome, SUCCESS, has};
use super::path::resolve;
use crate::machine::Machine;
use crate::machine::clock::SCRATCH;
use crate::sandbox::Owners;

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    let [first, second, third, fourth, fifth, _] = call.arguments;
    let (current, memory) = (libc::AT_FDCWD as u64, call.memory);
    let (result, address) = match call.number {
        libc::SYS_stat => (status(call, current, first, 0), second),
        libc::SYS_lstat => (status(call, current, first, libc::AT_SYMLINK_NOFOLLOW as u64), second),
        libc::SYS_fstat => (status(call, first, 0, libc::AT_EMPTY_PATH as u64), second),
        libc::SYS_newfstatat => (status(call, first, second, fourth), third),
        libc::SYS_statx => {
            return Some(
                status(call, first, second, third)
                    .and_then(|status| memory.write(fifth, extend(&status)))
                    .and(SUCCESS),
            );
        }
        libc::SYS_statfs | libc::SYS_fstatfs => {
            const BLOCKS: u64 = 16 << 20;
            let ext4 = [
                libc::EXT4_SUPER_MAGIC as u64,
                4096,
                BLOCKS,
                BLOCKS / 2,
                BLOCKS / 2,
                BLOCKS,
                BLOCKS / 2,
                0,
                255,
                4096,
            ];
            return Some(
                call.execute_unchanged().and_then(|_| memory.write(second, ext4)).and(SUCCESS),
            );
        }
        _ => return None,
    };
    Some(result.and_then(|status| memory.write(address, status)).and(SUCCESS))
}

fn status(call: &mut Call<'_>, directory: u64, path: u64, flags: u64) -> nix::Result<FileStat> {
    let is_of_descriptor = has(flags, libc::AT_EMPTY_PATH)
        && directory as i32 != libc::AT_FDCWD
        && (path == 0 || call.memory.read::<u8>(path)? == 0);
    let mut status = if is_of_descriptor {
        let mut status = fstat(call.borrow(directory)?)?;
        call.machine.owners.translate_real(&mut status);
        status
    } else {
        call.execute(libc::SYS_newfstatat, &[directory, path, SCRATCH, flags])?;
        let mut status = call.memory.read(SCRATCH)?;
        Owners::translate_mapped(&mut status);
        status
    };
    if call.machine.startup_log.as_ref().is_some_and(|log| log.inodes.lacks(&status)) {
        let name = if is_of_descriptor { PathBuf::new() } else { call.memory.read_path(path)? };
        let follows = !is_of_descriptor && !has(flags, libc::AT_SYMLINK_NOFOLLOW);
        let path = resolve(call, directory, &name, follows);
        let Machine { startup_log, disk, .. } = &mut *call.machine;
        if let Some(log) = startup_log {
            log.inodes.add(&disk.view, &status, path);
        }
    }
    call.machine.disk.stamps.normalize(&mut status, call.kernel.start_unix_ns());
    Ok(status)
}

fn extend(status: &FileStat) -> libc::statx {
    // SAFETY: the structure consists of integers.
    let mut extended: libc::statx = unsafe { std::mem::zeroed() };
    extended.stx_mask = libc::STATX_BASIC_STATS;
    (extended.stx_mode, extended.stx_nlink) = (status.st_mode as u16, status.st_nlink as u32);
    (extended.stx_uid, extended.stx_gid) = (status.st_uid, status.st_gid);
    (extended.stx_ino, extended.stx_dev_minor) = (status.st_ino, libc::minor(status.st_dev));
    (extended.stx_rdev_major, extended.stx_rdev_minor) =
        (libc::major(status.st_rdev), libc::minor(status.st_rdev));
    (extended.stx_size, extended.stx_blocks) = (status.st_size as u64, status.st_blocks as u64);
    extended.stx_blksize = status.st_blksize as u32;
    for (time, seconds, fraction) in [
        (&mut extended.stx_atime, status.st_atime, status.st_atime_nsec),
        (&mut extended.stx_mtime, status.st_mtime, status.st_mtime_nsec),
        (&mut extended.stx_ctime, status.st_ctime, status.st_ctime_nsec),
    ] {
        (time.tv_sec, time.tv_nsec) = (seconds, fraction as u32);
    }
    extended
}

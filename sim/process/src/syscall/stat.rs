//! File status, without the real times, device and inode numbers, owners and free space.

use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::sys::stat::{FileStat, fstat};

use super::call::{Call, Outcome, SUCCESS, has};
use super::path::resolve;
use super::user::{UNCHANGED, credentials};
use super::{assertion_stream, path_status, sources, trust_store};
use crate::arch::legacy;
use crate::machine::Machine;

const DISK_DEVICE: u64 = 1;
const PROCFS_DEVICE: u64 = 2;
/// `InnoDB` does not sync a log that is on the same device as `/dev/shm`.
const SHARED_MEMORY_DEVICE: u64 = 3;

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    let [first, second, third, fourth, fifth, _] = call.arguments;
    let (current, memory) = (libc::AT_FDCWD as u64, call.memory);
    let (result, address) = match call.number {
        legacy::SYS_stat => (status(call, current, first, 0), second),
        legacy::SYS_lstat => {
            (status(call, current, first, libc::AT_SYMLINK_NOFOLLOW as u64), second)
        }
        libc::SYS_fstat => (status(call, first, 0, libc::AT_EMPTY_PATH as u64), second),
        libc::SYS_newfstatat => (status(call, first, second, fourth), third),
        libc::SYS_statx => {
            return Some(
                status(call, first, second, third)
                    .and_then(|status| memory.write(fifth, extend(&status)))
                    .and(SUCCESS),
            );
        }
        legacy::SYS_chown | legacy::SYS_lchown | libc::SYS_fchown | libc::SYS_fchownat
            if call.machine.container.is_some() =>
        {
            return Some(change_owner(call));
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

/// Records an owner in an image. The real file belongs to the only real user.
fn change_owner(call: &mut Call<'_>) -> Outcome {
    let ([first, second, third, fourth, fifth, _], current) =
        (call.arguments, libc::AT_FDCWD as u64);
    let (directory, path, flags, ids) = match call.number {
        legacy::SYS_chown => (current, first, 0, [second, third]),
        legacy::SYS_lchown => (current, first, libc::AT_SYMLINK_NOFOLLOW as u64, [second, third]),
        libc::SYS_fchown => (first, 0, libc::AT_EMPTY_PATH as u64, [second, third]),
        _ => (first, second, fifth, [third, fourth]),
    };
    let old = status(call, directory, path, flags)?;
    let new =
        |index: usize, old| Some(ids[index] as u32).filter(|id| *id != UNCHANGED).unwrap_or(old);
    let owner = (new(0, old.st_uid), new(1, old.st_gid));
    if credentials(call).is_some_and(|own| own.users[1] != 0) && owner.0 != old.st_uid {
        return Err(Errno::EPERM);
    }
    if let Some(path) = locate(call, directory, path, flags)? {
        call.machine.disk.ledger.owners.set(path, owner);
    }
    call.machine.disk.is_changed = true;
    SUCCESS
}

fn is_of_descriptor(call: &Call<'_>, directory: u64, path: u64, flags: u64) -> nix::Result<bool> {
    Ok(has(flags, libc::AT_EMPTY_PATH)
        && directory as i32 != libc::AT_FDCWD
        && (path == 0 || call.memory.read::<u8>(path)? == 0))
}

/// The absolute path of the file that these arguments of `fstatat` name, if it has one.
fn locate(call: &Call<'_>, directory: u64, path: u64, flags: u64) -> nix::Result<Option<PathBuf>> {
    if is_of_descriptor(call, directory, path, flags)? {
        return Ok(resolve(call, directory, Path::new(""), false));
    }
    let follows = !has(flags, libc::AT_SYMLINK_NOFOLLOW);
    Ok(resolve(call, directory, &call.path(path)?, follows))
}

/// Only the program itself could resolve `/proc/self`, so the name decides.
fn is_task_directory(call: &Call<'_>, directory: u64, path: u64, flags: u64) -> nix::Result<bool> {
    if is_of_descriptor(call, directory, path, flags)? {
        return Ok(call.directory(directory).is_some_and(|path| path.ends_with("task")));
    }
    Ok(call.path(path)?.ends_with("task"))
}

fn status(call: &mut Call<'_>, directory: u64, path: u64, flags: u64) -> nix::Result<FileStat> {
    let mut status = if is_of_descriptor(call, directory, path, flags)? {
        let file = call.borrow(directory)?;
        let mut status = fstat(&file)?;
        sources::note_descriptor(call, &file, &status);
        // Only the size changes, because `cp` checks that it has opened the inode that it looked up.
        status.st_size =
            trust_store::extend(call, directory, &file, &status)?.unwrap_or(status.st_size);
        assertion_stream::disguise(call, directory, &file, &mut status);
        call.machine.owners.translate_real(&mut status);
        status
    } else {
        path_status::read(call, directory, path, flags)?
    };
    if call.machine.startup_log.as_mut().is_some_and(|log| log.inodes.lacks(&status)) {
        let path = locate(call, directory, path, flags)?;
        let Machine { startup_log, disk, .. } = &mut *call.machine;
        if let Some(log) = startup_log {
            log.inodes.add(&disk.view, &status, path);
        }
    }
    if let Some(own) = credentials(call) {
        // Mounted files, pipes and sockets appear to belong to the caller.
        let path = locate(call, directory, path, flags)?;
        let known = path.and_then(|path| call.machine.owner(&path));
        (status.st_uid, status.st_gid) = known.unwrap_or(own.effective());
    }
    let stamps = &call.machine.disk.stamps;
    let device = if stamps.is_in_procfs(&status) {
        PROCFS_DEVICE
    } else if stamps.is_in_root_tmpfs(&status)
        && locate(call, directory, path, flags)?.is_some_and(|path| path.starts_with("/dev/shm"))
    {
        SHARED_MEMORY_DEVICE
    } else {
        DISK_DEVICE
    };
    let link_count = status.st_nlink;
    call.machine.disk.stamps.normalize(&mut status, call.kernel.start_unix_ns());
    // Chromium counts its threads by the links of `/proc/self/task`.
    if device == PROCFS_DEVICE && link_count > 2 && is_task_directory(call, directory, path, flags)?
    {
        status.st_nlink = link_count;
    }
    status.st_dev = device;
    Ok(status)
}

fn extend(status: &FileStat) -> libc::statx {
    // SAFETY: the structure consists of integers.
    let mut extended: libc::statx = unsafe { std::mem::zeroed() };
    extended.stx_mask = libc::STATX_BASIC_STATS;
    (extended.stx_mode, extended.stx_nlink) = (status.st_mode as u16, status.st_nlink as _);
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

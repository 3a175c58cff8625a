//! File metadata.

use std::ffi::{CStr, c_char};
use std::mem::MaybeUninit;

use holdover_engine::world::syscall::Answer;
use holdover_engine::world::syscall::file::{self, HERE, Stat, Type};
use libc::{
    AT_EMPTY_PATH, AT_SYMLINK_NOFOLLOW, EFAULT, ENOSYS, S_IFDIR, S_IFLNK, S_IFREG, S_IFSOCK,
    STATX_BASIC_STATS, STATX_BTIME, c_int, c_uint, mode_t, statx_timestamp,
};

use super::{SharedPath, fail_with, if_simulated, stand_in, with_path};
use crate::call::to_libc_status;

const SECOND_NS: u64 = 1_000_000_000;
/// The unit of `st_blocks`.
const SECTOR: u64 = 512;

fn mode(stat: &Stat) -> mode_t {
    let kind = match stat.what {
        Type::File => S_IFREG,
        Type::Folder => S_IFDIR,
        Type::Link => S_IFLNK,
        Type::Socket => S_IFSOCK,
    };
    kind | stat.permissions
}

/// Writes a successful result to `out`.
///
/// # Safety
///
/// `out` must point to a writable `stat` or `stat64`, which have the same layout.
unsafe fn write_stat<T>(answer: Answer<Stat>, out: *mut T) -> Option<c_int> {
    const { assert!(size_of::<libc::stat>() == size_of::<libc::stat64>()) };
    let write = |stat: Stat| {
        // SAFETY: `stat64` contains only integers, so all-zero bytes are valid.
        let mut raw: libc::stat64 = unsafe { MaybeUninit::zeroed().assume_init() };
        raw.st_dev = stat.disk;
        raw.st_ino = stat.inode();
        raw.st_mode = mode(&stat);
        raw.st_nlink = stat.links.into();
        raw.st_size = stat.length.cast_signed();
        raw.st_blksize = 4_096;
        raw.st_blocks = stat.length.div_ceil(SECTOR).cast_signed();
        raw.st_atime = (stat.accessed_ns / SECOND_NS).cast_signed();
        raw.st_atime_nsec = (stat.accessed_ns % SECOND_NS).cast_signed();
        raw.st_mtime = (stat.modified_ns / SECOND_NS).cast_signed();
        raw.st_mtime_nsec = (stat.modified_ns % SECOND_NS).cast_signed();
        raw.st_ctime = (stat.changed_ns / SECOND_NS).cast_signed();
        raw.st_ctime_nsec = (stat.changed_ns % SECOND_NS).cast_signed();
        // SAFETY: `out` is writable and has the layout of `stat64`.
        unsafe { out.cast::<libc::stat64>().write(raw) };
    };
    to_libc_status(answer.map(|answer| answer.map(write)))
}

/// # Safety
///
/// `path` must be a C string or null.
unsafe fn stat_path(from: c_int, path: *const c_char, flags: c_int) -> Answer<Stat> {
    let follows = flags & AT_SYMLINK_NOFOLLOW == 0;
    let stat = |path: &[u8]| {
        if path.is_empty() && flags & AT_EMPTY_PATH != 0 && from != HERE {
            return file::stat(from);
        }
        file::stat_at(from, path, follows)
    };
    // SAFETY: `path` is a C string or null.
    unsafe { with_path(from, path, SharedPath::Read, stat) }
}

fn time(ns: u64) -> statx_timestamp {
    // SAFETY: `statx_timestamp` contains only integers, so all-zero bytes are valid.
    let mut time: statx_timestamp = unsafe { MaybeUninit::zeroed().assume_init() };
    time.tv_sec = (ns / SECOND_NS).cast_signed();
    time.tv_nsec = u32::try_from(ns % SECOND_NS).unwrap_or(0);
    time
}

/// # Safety
///
/// `path` must be a C string or null, and `out` writable or null.
unsafe fn write_statx(
    from: c_int,
    path: *const c_char,
    flags: c_int,
    out: *mut libc::statx,
) -> Option<c_int> {
    if path.is_null() || out.is_null() {
        // `std` probes for `statx` with null pointers and expects `EFAULT`.
        return file::current_folder().and_then(|_| fail_with(EFAULT));
    }
    // SAFETY: `path` is not null, so it is a C string.
    let is_descriptor = flags & AT_EMPTY_PATH != 0 && unsafe { CStr::from_ptr(path) }.is_empty();
    let answer = if is_descriptor && from != HERE {
        if !holdover_engine::world::syscall::is_simulated(from) {
            return None;
        }
        file::stat(from)
    } else {
        // SAFETY: `path` is a C string.
        unsafe { stat_path(from, path, flags) }
    };
    let write = |stat: Stat| {
        // SAFETY: `statx` contains only integers, so all-zero bytes are valid.
        let mut raw: libc::statx = unsafe { MaybeUninit::zeroed().assume_init() };
        raw.stx_mask = STATX_BASIC_STATS | STATX_BTIME;
        raw.stx_blksize = 4_096;
        raw.stx_nlink = stat.links;
        raw.stx_mode = u16::try_from(mode(&stat)).unwrap_or(0);
        raw.stx_ino = stat.inode();
        raw.stx_size = stat.length;
        raw.stx_blocks = stat.length.div_ceil(SECTOR);
        raw.stx_atime = time(stat.accessed_ns);
        raw.stx_btime = time(stat.created_ns);
        raw.stx_ctime = time(stat.changed_ns);
        raw.stx_mtime = time(stat.modified_ns);
        raw.stx_dev_major = libc::major(stat.disk);
        raw.stx_dev_minor = libc::minor(stat.disk);
        // SAFETY: `out` is not null, so it is writable.
        unsafe { out.write(raw) };
    };
    to_libc_status(answer.map(|answer| answer.map(write)))
}

/// File system statistics are not simulated.
///
/// # Safety
///
/// `path` must be a C string or null.
unsafe fn unsupported(path: *const c_char) -> Option<c_int> {
    // SAFETY: `path` is a C string or null.
    let found =
        unsafe { with_path(HERE, path, SharedPath::Read, |path| file::stat_at(HERE, path, true)) };
    found.and_then(|_| fail_with(ENOSYS))
}

stand_in! {
    stat(path: *const c_char, out: *mut libc::stat) -> c_int = write_stat(stat_path(HERE, path, 0), out);
    stat64(path: *const c_char, out: *mut libc::stat64) -> c_int = write_stat(stat_path(HERE, path, 0), out);
    lstat(path: *const c_char, out: *mut libc::stat) -> c_int =
        write_stat(stat_path(HERE, path, AT_SYMLINK_NOFOLLOW), out);
    lstat64(path: *const c_char, out: *mut libc::stat64) -> c_int =
        write_stat(stat_path(HERE, path, AT_SYMLINK_NOFOLLOW), out);
    fstat(descriptor: c_int, out: *mut libc::stat) -> c_int =
        if_simulated(descriptor, || write_stat(file::stat(descriptor), out));
    fstat64(descriptor: c_int, out: *mut libc::stat64) -> c_int =
        if_simulated(descriptor, || write_stat(file::stat(descriptor), out));
    fstatat(from: c_int, path: *const c_char, out: *mut libc::stat, flags: c_int) -> c_int =
        write_stat(stat_path(from, path, flags), out);
    fstatat64(from: c_int, path: *const c_char, out: *mut libc::stat64, flags: c_int) -> c_int =
        write_stat(stat_path(from, path, flags), out);
    statx(from: c_int, path: *const c_char, flags: c_int, _mask: c_uint, out: *mut libc::statx) -> c_int =
        write_statx(from, path, flags, out);

    statfs(path: *const c_char, _out: *mut libc::statfs) -> c_int = unsupported(path);
    statfs64(path: *const c_char, _out: *mut libc::statfs64) -> c_int = unsupported(path);
    statvfs(path: *const c_char, _out: *mut libc::statvfs) -> c_int = unsupported(path);
    statvfs64(path: *const c_char, _out: *mut libc::statvfs64) -> c_int = unsupported(path);
    fstatfs(descriptor: c_int, _out: *mut libc::statfs) -> c_int = if_simulated(descriptor, || fail_with(ENOSYS));
    fstatfs64(descriptor: c_int, _out: *mut libc::statfs64) -> c_int =
        if_simulated(descriptor, || fail_with(ENOSYS));
    fstatvfs(descriptor: c_int, _out: *mut libc::statvfs) -> c_int =
        if_simulated(descriptor, || fail_with(ENOSYS));
    fstatvfs64(descriptor: c_int, _out: *mut libc::statvfs64) -> c_int =
        if_simulated(descriptor, || fail_with(ENOSYS));
}

//! Calls on paths: creating, linking, renaming and removing files, and changing their metadata.

use std::ffi::{CStr, c_char};
use std::io;
use std::ptr::null_mut;

use holdover_engine::world::syscall::Answer;
use holdover_engine::world::syscall::file::{self, HERE};
use libc::{
    AT_EMPTY_PATH, AT_REMOVEDIR, AT_SYMLINK_FOLLOW, AT_SYMLINK_NOFOLLOW, EINVAL, ERANGE,
    RENAME_NOREPLACE, UTIME_NOW, UTIME_OMIT, c_int, c_uint, gid_t, mode_t, size_t, ssize_t,
    timespec, timeval, uid_t,
};

use super::{SharedPath, error, if_simulated, stand_in, with_path};
use crate::call::{set_errno, to_libc_length, to_libc_status};

/// # Safety
///
/// `path` must be a C string or null. This applies to every path argument in this module.
unsafe fn make_directory(from: c_int, path: *const c_char, mode: mode_t) -> Option<c_int> {
    // SAFETY: `path` is a C string or null.
    to_libc_status(unsafe {
        with_path(from, path, SharedPath::HostOnly, |path| file::make_folder(from, path, mode))
    })
}

unsafe fn remove_at(from: c_int, path: *const c_char, flags: c_int) -> Option<c_int> {
    let remove = if flags & AT_REMOVEDIR != 0 { file::remove_folder } else { file::remove_file };
    // SAFETY: `path` is a C string or null.
    to_libc_status(unsafe { with_path(from, path, SharedPath::Change, |path| remove(from, path)) })
}

/// `remove` accepts both files and directories.
unsafe fn remove_any(path: *const c_char) -> Option<c_int> {
    let remove = |path: &[u8]| match file::remove_file(HERE, path) {
        Some(Err(error)) if error.raw_os_error() == Some(libc::EISDIR) => {
            file::remove_folder(HERE, path)
        }
        removed => removed,
    };
    // SAFETY: `path` is a C string or null.
    to_libc_status(unsafe { with_path(HERE, path, SharedPath::Change, remove) })
}

unsafe fn rename_at(
    from: c_int,
    old: *const c_char,
    to: c_int,
    new: *const c_char,
    flags: c_uint,
) -> Option<c_int> {
    let rename = |old: &[u8]| -> Answer<()> {
        if flags & !RENAME_NOREPLACE != 0 {
            return Some(Err(error(EINVAL))); // As on a file system without `RENAME_EXCHANGE`.
        }
        let is_new = flags == RENAME_NOREPLACE;
        // SAFETY: `new` is a C string or null.
        unsafe {
            with_path(to, new, SharedPath::Change, |new| {
                file::rename((from, old), (to, new), is_new)
            })
        }
    };
    // SAFETY: `old` is a C string or null.
    to_libc_status(unsafe { with_path(from, old, SharedPath::Change, rename) })
}

unsafe fn link_at(
    from: c_int,
    old: *const c_char,
    to: c_int,
    new: *const c_char,
    flags: c_int,
) -> Option<c_int> {
    let follows = flags & AT_SYMLINK_FOLLOW != 0;
    let link = |old: &[u8]| {
        // SAFETY: `new` is a C string or null.
        unsafe {
            with_path(to, new, SharedPath::Change, |new| {
                file::link((from, old), (to, new), follows)
            })
        }
    };
    // SAFETY: `old` is a C string or null.
    to_libc_status(unsafe { with_path(from, old, SharedPath::Change, link) })
}

unsafe fn make_link(target: *const c_char, from: c_int, path: *const c_char) -> Option<c_int> {
    let link = |path: &[u8]| {
        // SAFETY: `symlink` requires `target` to be a C string.
        file::make_link(unsafe { CStr::from_ptr(target) }.to_bytes(), from, path)
    };
    // SAFETY: `path` is a C string or null.
    to_libc_status(unsafe { with_path(from, path, SharedPath::Change, link) })
}

/// # Safety
///
/// `buffer` must be writable for `size` bytes.
unsafe fn read_link(
    from: c_int,
    path: *const c_char,
    buffer: *mut c_char,
    size: size_t,
) -> Option<ssize_t> {
    // SAFETY: `path` is a C string or null.
    let target =
        unsafe { with_path(from, path, SharedPath::Read, |path| file::read_link(from, path)) }?;
    to_libc_length(Some(target.and_then(|target| {
        if buffer.is_null() {
            return Err(error(libc::EFAULT));
        }
        let length = target.len().min(size);
        // SAFETY: `buffer` is not null, so it is writable for `size` bytes, and `length` is at most `size`.
        unsafe { buffer.cast::<u8>().copy_from_nonoverlapping(target.as_ptr(), length) };
        Ok(length)
    })))
}

/// Returns a C string in `buffer` or, if that is null, in an allocation that the caller must free.
///
/// # Safety
///
/// `buffer` must be null or writable for `size` bytes.
unsafe fn return_string(
    text: io::Result<Vec<u8>>,
    buffer: *mut c_char,
    size: size_t,
) -> *mut c_char {
    let mut text = match text {
        Ok(text) => text,
        Err(error) => {
            set_errno(error.raw_os_error().unwrap_or(libc::EIO));
            return null_mut();
        }
    };
    text.push(0);
    if !buffer.is_null() && text.len() > size {
        set_errno(ERANGE);
        return null_mut();
    }
    // SAFETY: `malloc` has no preconditions.
    let out = if buffer.is_null() { unsafe { libc::malloc(text.len()) } } else { buffer.cast() };
    if !out.is_null() {
        // SAFETY: `out` is a new allocation of `text.len()` bytes, or `buffer`, whose size was checked above.
        unsafe { out.cast::<u8>().copy_from_nonoverlapping(text.as_ptr(), text.len()) };
    }
    out.cast()
}

unsafe fn real_path(path: *const c_char, buffer: *mut c_char) -> Option<*mut c_char> {
    if path.is_null() {
        return None;
    }
    // SAFETY: `path` is a C string, and `realpath` requires `buffer` to be null or to hold `PATH_MAX` bytes.
    unsafe {
        with_path(HERE, path, SharedPath::Read, file::real_path)
            .map(|path| return_string(path, buffer, 4_096))
    }
}

unsafe fn check_access(from: c_int, path: *const c_char, mode: c_int) -> Option<c_int> {
    // SAFETY: `path` is a C string or null.
    to_libc_status(unsafe {
        with_path(from, path, SharedPath::Read, |path| {
            file::may_use(from, path, mode & libc::X_OK != 0)
        })
    })
}

unsafe fn set_permissions(from: c_int, path: *const c_char, mode: mode_t) -> Option<c_int> {
    // SAFETY: `path` is a C string or null.
    to_libc_status(unsafe {
        with_path(from, path, SharedPath::Change, |path| file::set_permissions_at(from, path, mode))
    })
}

/// Only checks that the file exists: every file belongs to root.
unsafe fn change_owner(from: c_int, path: *const c_char, flags: c_int) -> Option<c_int> {
    let follows = flags & AT_SYMLINK_NOFOLLOW == 0;
    let check = |path: &[u8]| {
        if path.is_empty() && flags & AT_EMPTY_PATH != 0 {
            return Some(Ok(()));
        }
        file::stat_at(from, path, follows).map(|found| found.map(drop))
    };
    // SAFETY: `path` is a C string or null.
    to_libc_status(unsafe { with_path(from, path, SharedPath::Change, check) })
}

/// Converts one timestamp of `utimensat`. `None` leaves the time unchanged.
fn time(time: timespec) -> io::Result<Option<u64>> {
    if time.tv_nsec == UTIME_OMIT {
        return Ok(None);
    }
    if time.tv_nsec == UTIME_NOW {
        return Ok(now());
    }
    let seconds = u64::try_from(time.tv_sec).ok().and_then(|time| time.checked_mul(1_000_000_000));
    let rest = u64::try_from(time.tv_nsec).ok().filter(|rest| *rest < 1_000_000_000);
    let time = seconds.zip(rest).and_then(|(seconds, rest)| seconds.checked_add(rest));
    time.map(Some).ok_or_else(|| error(EINVAL))
}

fn now() -> Option<u64> {
    holdover_engine::world::machine::wall().and_then(|now| u64::try_from(now.as_nanos()).ok())
}

/// # Safety
///
/// `times` must be null or point to two timestamps.
unsafe fn times(times: *const timespec) -> io::Result<(Option<u64>, Option<u64>)> {
    if times.is_null() {
        return Ok((now(), now()));
    }
    // SAFETY: `times` is not null, so it points to two timestamps.
    let [accessed, modified] = unsafe { times.cast::<[timespec; 2]>().read() };
    Ok((time(accessed)?, time(modified)?))
}

unsafe fn set_times(
    from: c_int,
    path: *const c_char,
    requested: *const timespec,
    flags: c_int,
) -> Option<c_int> {
    let follows = flags & AT_SYMLINK_NOFOLLOW == 0;
    // SAFETY: `requested` is null or points to two timestamps.
    let set = |path: &[u8]| match unsafe { times(requested) } {
        Ok((accessed, modified)) => file::set_times_at(from, path, follows, accessed, modified),
        Err(error) => Some(Err(error)),
    };
    // SAFETY: `path` is a C string or null.
    to_libc_status(unsafe { with_path(from, path, SharedPath::Change, set) })
}

/// # Safety
///
/// `requested` must be null or point to two timestamps.
unsafe fn set_descriptor_times(descriptor: c_int, requested: *const timespec) -> Option<c_int> {
    // SAFETY: `requested` is null or points to two timestamps.
    if_simulated(descriptor, || match unsafe { times(requested) } {
        Ok((accessed, modified)) => to_libc_status(file::set_times(descriptor, accessed, modified)),
        Err(error) => to_libc_status(Some(Err(error))),
    })
}

/// `utimes`, whose timestamps are in microseconds.
unsafe fn set_coarse_times(path: *const c_char, requested: *const timeval) -> Option<c_int> {
    if requested.is_null() {
        // SAFETY: `path` is a C string or null, and the timestamps may be null.
        return unsafe { set_times(HERE, path, std::ptr::null(), 0) };
    }
    // SAFETY: `requested` is not null, so it points to two timestamps.
    let requested = unsafe { requested.cast::<[timeval; 2]>().read() };
    let requested = requested
        .map(|time| timespec { tv_sec: time.tv_sec, tv_nsec: time.tv_usec.saturating_mul(1_000) });
    // SAFETY: `path` is a C string or null, and `requested` is an array of two timestamps.
    unsafe { set_times(HERE, path, requested.as_ptr(), 0) }
}

stand_in! {
    mkdir(path: *const c_char, mode: mode_t) -> c_int = make_directory(HERE, path, mode),
        has_effect = true;
    mkdirat(from: c_int, path: *const c_char, mode: mode_t) -> c_int =
        make_directory(from, path, mode),
        has_effect = true;
    rmdir(path: *const c_char) -> c_int = remove_at(HERE, path, AT_REMOVEDIR),
        has_effect = true;
    unlink(path: *const c_char) -> c_int = remove_at(HERE, path, 0),
        has_effect = true;
    unlinkat(from: c_int, path: *const c_char, flags: c_int) -> c_int = remove_at(from, path, flags),
        has_effect = true;
    remove(path: *const c_char) -> c_int = remove_any(path),
        has_effect = true;

    rename(old: *const c_char, new: *const c_char) -> c_int = rename_at(HERE, old, HERE, new, 0),
        has_effect = true;
    renameat(from: c_int, old: *const c_char, to: c_int, new: *const c_char) -> c_int =
        rename_at(from, old, to, new, 0),
        has_effect = true;
    renameat2(
        from: c_int, old: *const c_char, to: c_int, new: *const c_char, flags: c_uint
    ) -> c_int = rename_at(from, old, to, new, flags),
        has_effect = true;
    link(old: *const c_char, new: *const c_char) -> c_int = link_at(HERE, old, HERE, new, 0),
        has_effect = true;
    linkat(
        from: c_int, old: *const c_char, to: c_int, new: *const c_char, flags: c_int
    ) -> c_int = link_at(from, old, to, new, flags),
        has_effect = true;
    symlink(target: *const c_char, path: *const c_char) -> c_int = make_link(target, HERE, path),
        has_effect = true;
    symlinkat(target: *const c_char, from: c_int, path: *const c_char) -> c_int =
        make_link(target, from, path),
        has_effect = true;
    readlink(path: *const c_char, buffer: *mut c_char, size: size_t) -> ssize_t =
        read_link(HERE, path, buffer, size);
    readlinkat(from: c_int, path: *const c_char, buffer: *mut c_char, size: size_t) -> ssize_t =
        read_link(from, path, buffer, size);
    realpath(path: *const c_char, buffer: *mut c_char) -> *mut c_char = real_path(path, buffer);
    __realpath_chk(path: *const c_char, buffer: *mut c_char, _size: size_t) -> *mut c_char =
        real_path(path, buffer);
    canonicalize_file_name(path: *const c_char) -> *mut c_char = real_path(path, null_mut());

    access(path: *const c_char, mode: c_int) -> c_int = check_access(HERE, path, mode);
    faccessat(from: c_int, path: *const c_char, mode: c_int, _flags: c_int) -> c_int =
        check_access(from, path, mode);
    chmod(path: *const c_char, mode: mode_t) -> c_int = set_permissions(HERE, path, mode),
        has_effect = true;
    fchmodat(from: c_int, path: *const c_char, mode: mode_t, _flags: c_int) -> c_int =
        set_permissions(from, path, mode),
        has_effect = true;
    fchmod(descriptor: c_int, mode: mode_t) -> c_int =
        if_simulated(descriptor, || to_libc_status(file::set_permissions(descriptor, mode))),
        has_effect = true;
    chown(path: *const c_char, _user: uid_t, _group: gid_t) -> c_int = change_owner(HERE, path, 0),
        has_effect = true;
    lchown(path: *const c_char, _user: uid_t, _group: gid_t) -> c_int =
        change_owner(HERE, path, AT_SYMLINK_NOFOLLOW),
        has_effect = true;
    fchownat(
        from: c_int, path: *const c_char, _user: uid_t, _group: gid_t, flags: c_int
    ) -> c_int = change_owner(from, path, flags),
        has_effect = true;
    fchown(descriptor: c_int, _user: uid_t, _group: gid_t) -> c_int =
        if_simulated(descriptor, || to_libc_status(file::stat(descriptor).map(|known| known.map(drop)))),
        has_effect = true;

    utimensat(from: c_int, path: *const c_char, times: *const timespec, flags: c_int) -> c_int =
        if path.is_null() { set_descriptor_times(from, times) } else { set_times(from, path, times, flags) },
        has_effect = true;
    futimens(descriptor: c_int, times: *const timespec) -> c_int = set_descriptor_times(descriptor, times),
        has_effect = true;
    utimes(path: *const c_char, times: *const timeval) -> c_int = set_coarse_times(path, times),
        has_effect = true;

    chdir(path: *const c_char) -> c_int =
        to_libc_status(with_path(HERE, path, SharedPath::HostOnly, file::change_folder)),
        has_effect = true;
    fchdir(descriptor: c_int) -> c_int =
        if_simulated(descriptor, || to_libc_status(file::change_folder_to(descriptor))),
        has_effect = true;
    getcwd(buffer: *mut c_char, size: size_t) -> *mut c_char =
        file::current_folder().map(|path| return_string(path, buffer, size));
}

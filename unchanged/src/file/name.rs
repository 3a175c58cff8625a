//! What has a name: it is made, linked, renamed, removed, and who may do what with it is changed.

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

use super::{Use, about, ask, error, stand_in};
use crate::call::{done, length, output, set_errno};

/// # Safety
///
/// The path is a string that ends, or null. So it is for all that follow.
unsafe fn make_folder(from: c_int, path: *const c_char, mode: mode_t) -> Option<c_int> {
    // SAFETY: the caller says so.
    done(unsafe { ask(from, path, Use::HostOnly, |path| file::make_folder(from, path, mode)) })
}

unsafe fn remove_at(from: c_int, path: *const c_char, flags: c_int) -> Option<c_int> {
    let remove = if flags & AT_REMOVEDIR != 0 { file::remove_folder } else { file::remove_file };
    // SAFETY: the caller says so.
    done(unsafe { ask(from, path, Use::Change, |path| remove(from, path)) })
}

/// `remove` takes both.
unsafe fn remove_any(path: *const c_char) -> Option<c_int> {
    let remove = |path: &[u8]| match file::remove_file(HERE, path) {
        Some(Err(error)) if error.raw_os_error() == Some(libc::EISDIR) => {
            file::remove_folder(HERE, path)
        }
        removed => removed,
    };
    // SAFETY: the caller says so.
    done(unsafe { ask(HERE, path, Use::Change, remove) })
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
            return Some(Err(error(EINVAL))); // As on a disk that cannot exchange two names.
        }
        let is_new = flags == RENAME_NOREPLACE;
        // SAFETY: the caller says so.
        unsafe { ask(to, new, Use::Change, |new| file::rename((from, old), (to, new), is_new)) }
    };
    // SAFETY: the same.
    done(unsafe { ask(from, old, Use::Change, rename) })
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
        // SAFETY: the caller says so.
        unsafe { ask(to, new, Use::Change, |new| file::link((from, old), (to, new), follows)) }
    };
    // SAFETY: the same.
    done(unsafe { ask(from, old, Use::Change, link) })
}

unsafe fn make_link(target: *const c_char, from: c_int, path: *const c_char) -> Option<c_int> {
    let link = |path: &[u8]| {
        // SAFETY: the caller says so, and libc takes no null here.
        file::make_link(unsafe { CStr::from_ptr(target) }.to_bytes(), from, path)
    };
    // SAFETY: the same.
    done(unsafe { ask(from, path, Use::Change, link) })
}

/// # Safety
///
/// And the buffer has room for so much.
unsafe fn read_link(
    from: c_int,
    path: *const c_char,
    buffer: *mut c_char,
    size: size_t,
) -> Option<ssize_t> {
    // SAFETY: the caller says so.
    let target = unsafe { ask(from, path, Use::Read, |path| file::read_link(from, path)) }?;
    length(Some(target.map(|target| {
        let length = target.len().min(size);
        // SAFETY: the same.
        unsafe { output(buffer.cast(), length) }.copy_from_slice(&target[..length]);
        length
    })))
}

/// Gives a string as libc does: in the buffer, or in one that the caller has to free.
///
/// # Safety
///
/// The buffer is null, or has room for so much.
unsafe fn text(text: io::Result<Vec<u8>>, buffer: *mut c_char, size: size_t) -> *mut c_char {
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
    // SAFETY: any size can be asked for.
    let room = if buffer.is_null() { unsafe { libc::malloc(text.len()) } } else { buffer.cast() };
    if !room.is_null() {
        // SAFETY: there is room for it, as was seen above.
        unsafe { output(room, text.len()) }.copy_from_slice(&text);
    }
    room.cast()
}

unsafe fn real_path(path: *const c_char, buffer: *mut c_char) -> Option<*mut c_char> {
    if path.is_null() {
        return None;
    }
    // SAFETY: the caller says so; a buffer for a path has room for the longest one.
    unsafe { ask(HERE, path, Use::Read, file::real_path).map(|path| text(path, buffer, 4_096)) }
}

unsafe fn may_use(from: c_int, path: *const c_char, mode: c_int) -> Option<c_int> {
    // SAFETY: the caller says so.
    done(unsafe {
        ask(from, path, Use::Read, |path| file::may_use(from, path, mode & libc::X_OK != 0))
    })
}

unsafe fn set_permissions(from: c_int, path: *const c_char, mode: mode_t) -> Option<c_int> {
    // SAFETY: the caller says so.
    done(unsafe { ask(from, path, Use::Change, |path| file::set_permissions_at(from, path, mode)) })
}

/// Everything belongs to root, whoever it is given to.
unsafe fn give_away(from: c_int, path: *const c_char, flags: c_int) -> Option<c_int> {
    let follows = flags & AT_SYMLINK_NOFOLLOW == 0;
    let give = |path: &[u8]| {
        if path.is_empty() && flags & AT_EMPTY_PATH != 0 {
            return Some(Ok(()));
        }
        file::stat_at(from, path, follows).map(|found| found.map(drop))
    };
    // SAFETY: the caller says so.
    done(unsafe { ask(from, path, Use::Change, give) })
}

/// What `utimensat` says about one time: `None` is to stay.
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
/// There are two, or it is null.
unsafe fn times(times: *const timespec) -> io::Result<(Option<u64>, Option<u64>)> {
    if times.is_null() {
        return Ok((now(), now()));
    }
    // SAFETY: the caller says so.
    let [accessed, modified] = unsafe { times.cast::<[timespec; 2]>().read() };
    Ok((time(accessed)?, time(modified)?))
}

unsafe fn set_times(
    from: c_int,
    path: *const c_char,
    wanted: *const timespec,
    flags: c_int,
) -> Option<c_int> {
    let follows = flags & AT_SYMLINK_NOFOLLOW == 0;
    // SAFETY: the caller says so.
    let set = |path: &[u8]| match unsafe { times(wanted) } {
        Ok((accessed, modified)) => file::set_times_at(from, path, follows, accessed, modified),
        Err(error) => Some(Err(error)),
    };
    // SAFETY: the same.
    done(unsafe { ask(from, path, Use::Change, set) })
}

/// # Safety
///
/// There are two, or it is null.
unsafe fn set_times_of(descriptor: c_int, wanted: *const timespec) -> Option<c_int> {
    // SAFETY: the caller says so.
    about(descriptor, || match unsafe { times(wanted) } {
        Ok((accessed, modified)) => done(file::set_times(descriptor, accessed, modified)),
        Err(error) => done(Some(Err(error))),
    })
}

/// `utimes` has microseconds.
unsafe fn set_coarse_times(path: *const c_char, wanted: *const timeval) -> Option<c_int> {
    if wanted.is_null() {
        // SAFETY: the caller says so.
        return unsafe { set_times(HERE, path, std::ptr::null(), 0) };
    }
    // SAFETY: the caller says that there are two.
    let wanted = unsafe { wanted.cast::<[timeval; 2]>().read() };
    let wanted = wanted
        .map(|time| timespec { tv_sec: time.tv_sec, tv_nsec: time.tv_usec.saturating_mul(1_000) });
    // SAFETY: the same.
    unsafe { set_times(HERE, path, wanted.as_ptr(), 0) }
}

stand_in! {
    mkdir(path: *const c_char, mode: mode_t) -> c_int = make_folder(HERE, path, mode),
        has_effect = true;
    mkdirat(from: c_int, path: *const c_char, mode: mode_t) -> c_int =
        make_folder(from, path, mode),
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

    access(path: *const c_char, mode: c_int) -> c_int = may_use(HERE, path, mode);
    faccessat(from: c_int, path: *const c_char, mode: c_int, _flags: c_int) -> c_int =
        may_use(from, path, mode);
    chmod(path: *const c_char, mode: mode_t) -> c_int = set_permissions(HERE, path, mode),
        has_effect = true;
    fchmodat(from: c_int, path: *const c_char, mode: mode_t, _flags: c_int) -> c_int =
        set_permissions(from, path, mode),
        has_effect = true;
    fchmod(descriptor: c_int, mode: mode_t) -> c_int =
        about(descriptor, || done(file::set_permissions(descriptor, mode))),
        has_effect = true;
    chown(path: *const c_char, _user: uid_t, _group: gid_t) -> c_int = give_away(HERE, path, 0),
        has_effect = true;
    lchown(path: *const c_char, _user: uid_t, _group: gid_t) -> c_int =
        give_away(HERE, path, AT_SYMLINK_NOFOLLOW),
        has_effect = true;
    fchownat(
        from: c_int, path: *const c_char, _user: uid_t, _group: gid_t, flags: c_int
    ) -> c_int = give_away(from, path, flags),
        has_effect = true;
    fchown(descriptor: c_int, _user: uid_t, _group: gid_t) -> c_int =
        about(descriptor, || done(file::stat(descriptor).map(|known| known.map(drop)))),
        has_effect = true;

    utimensat(from: c_int, path: *const c_char, times: *const timespec, flags: c_int) -> c_int =
        if path.is_null() { set_times_of(from, times) } else { set_times(from, path, times, flags) },
        has_effect = true;
    futimens(descriptor: c_int, times: *const timespec) -> c_int = set_times_of(descriptor, times),
        has_effect = true;
    utimes(path: *const c_char, times: *const timeval) -> c_int = set_coarse_times(path, times),
        has_effect = true;

    chdir(path: *const c_char) -> c_int =
        done(ask(HERE, path, Use::HostOnly, file::change_folder)),
        has_effect = true;
    fchdir(descriptor: c_int) -> c_int =
        about(descriptor, || done(file::change_folder_to(descriptor))),
        has_effect = true;
    getcwd(buffer: *mut c_char, size: size_t) -> *mut c_char =
        file::current_folder().map(|path| text(path, buffer, size));
}

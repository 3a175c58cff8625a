//! libc functions that open files without calling the interposed `open`. They are refused, unless they only read a
//! shared path or use a harmless device.

use std::ffi::{CStr, c_char, c_void};
use std::ptr::null_mut;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::file::is_shared;
use libc::{EACCES, EOPNOTSUPP, FILE, c_int, mode_t, size_t, ssize_t};

use super::open::is_device;
use super::{SharedPath, fail_with, stand_in, with_path};
use crate::call::set_errno;

fn is_refused(name: &str) -> bool {
    let is_refused = machine::refuse(&format!("libc's `{name}`"), "`open` or `std::fs`");
    if is_refused {
        set_errno(EACCES);
    }
    is_refused
}

/// # Safety
///
/// `path` must be a C string or null, and `mode` a C string.
unsafe fn open_stream(name: &str, path: *const c_char, mode: *const c_char) -> Option<*mut FILE> {
    // SAFETY: `mode` is a C string, and so is `path` unless it is null.
    let is_harmless = unsafe {
        let mode = CStr::from_ptr(mode).to_bytes();
        let only_reads = mode.starts_with(b"r") && !mode.contains(&b'+');
        is_device(path)
            || only_reads && !path.is_null() && is_shared(CStr::from_ptr(path).to_bytes())
    };
    if is_harmless { None } else { refuse_pointer(name) }
}

fn refuse_pointer<T>(name: &str) -> Option<*mut T> {
    is_refused(name).then(null_mut)
}

fn refuse_int(name: &str) -> Option<c_int> {
    is_refused(name).then_some(-1)
}

/// Simulated files have no extended attributes.
///
/// # Safety
///
/// `path` must be a C string or null.
unsafe fn attribute<T: From<i8>>(path: *const c_char) -> Option<T> {
    let stat =
        |path: &[u8]| holdover_engine::world::syscall::file::stat_at(super::HERE, path, false);
    // SAFETY: `path` is a C string or null.
    unsafe { with_path(super::HERE, path, SharedPath::Read, stat) }
        .and_then(|_| fail_with(EOPNOTSUPP))
}

stand_in! {
    fopen(path: *const c_char, mode: *const c_char) -> *mut FILE = open_stream("fopen", path, mode);
    fopen64(path: *const c_char, mode: *const c_char) -> *mut FILE = open_stream("fopen", path, mode);
    freopen(path: *const c_char, mode: *const c_char, _file: *mut FILE) -> *mut FILE =
        open_stream("freopen", path, mode);
    freopen64(path: *const c_char, mode: *const c_char, _file: *mut FILE) -> *mut FILE =
        open_stream("freopen", path, mode);
    tmpfile() -> *mut FILE = refuse_pointer("tmpfile");
    tmpfile64() -> *mut FILE = refuse_pointer("tmpfile");
    mkdtemp(_template: *mut c_char) -> *mut c_char = refuse_pointer("mkdtemp");
    mkstemp(_template: *mut c_char) -> c_int = refuse_int("mkstemp");
    mkstemp64(_template: *mut c_char) -> c_int = refuse_int("mkstemp");
    mkostemp(_template: *mut c_char, _flags: c_int) -> c_int = refuse_int("mkostemp");
    mkostemp64(_template: *mut c_char, _flags: c_int) -> c_int = refuse_int("mkostemp");
    mkfifo(_path: *const c_char, _mode: mode_t) -> c_int = refuse_int("mkfifo");
    shm_open(_name: *const c_char, _flags: c_int, _mode: mode_t) -> c_int = refuse_int("shm_open");
    shm_unlink(_name: *const c_char) -> c_int = refuse_int("shm_unlink");
    inotify_init() -> c_int = refuse_int("inotify_init");
    inotify_init1(_flags: c_int) -> c_int = refuse_int("inotify_init1");

    getxattr(path: *const c_char, _name: *const c_char, _value: *mut c_void, _size: size_t) -> ssize_t =
        attribute(path);
    lgetxattr(path: *const c_char, _name: *const c_char, _value: *mut c_void, _size: size_t) -> ssize_t =
        attribute(path);
    listxattr(path: *const c_char, _list: *mut c_char, _size: size_t) -> ssize_t = attribute(path);
    llistxattr(path: *const c_char, _list: *mut c_char, _size: size_t) -> ssize_t = attribute(path);
    setxattr(
        path: *const c_char, _name: *const c_char, _value: *const c_void, _size: size_t, _flags: c_int
    ) -> c_int = attribute(path),
        has_effect = true;
    lsetxattr(
        path: *const c_char, _name: *const c_char, _value: *const c_void, _size: size_t, _flags: c_int
    ) -> c_int = attribute(path),
        has_effect = true;
}

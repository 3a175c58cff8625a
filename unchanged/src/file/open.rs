//! Opening files.

use std::ffi::{CStr, c_char};
use std::io;

use holdover_engine::world::syscall::Answer;
use holdover_engine::world::syscall::file::{self, HERE};
use libc::{O_CREAT, O_TRUNC, O_WRONLY, c_int, mode_t};

use super::{SharedPath, stand_in, with_path};
use crate::call::to_libc_result;
use crate::guard::open_has_effect;

/// Real devices that hosts may write to, because writes have no effect.
const DEVICES: [&[u8]; 3] = [b"/dev/null", b"/dev/zero", b"/dev/full"];
/// Devices whose contents derive from the seed.
const RANDOM: [&[u8]; 2] = [b"/dev/urandom", b"/dev/random"];

/// # Safety
///
/// `path` must be a C string or null.
unsafe fn open_at(from: c_int, path: *const c_char, flags: c_int, mode: mode_t) -> Option<c_int> {
    let only_reads = !open_has_effect(flags);
    // SAFETY: `path` is a C string or null.
    let is_device = unsafe { is_device(path) };
    let open = |path: &[u8]| -> Answer<c_int> {
        if RANDOM.contains(&path) {
            return file::open_random();
        }
        file::open(from, path, flags, mode)
    };
    let shared = if only_reads { SharedPath::Read } else { SharedPath::Change };
    // SAFETY: `path` is a C string or null.
    let opened: Answer<c_int> = unsafe { with_path(from, path, shared, open) };
    let is_missing = |answer: &io::Result<c_int>| answer.is_err();
    to_libc_result(opened.filter(|answer| !(is_device && is_missing(answer))))
}

/// # Safety
///
/// `path` must be a C string or null.
pub(super) unsafe fn is_device(path: *const c_char) -> bool {
    // SAFETY: `path` is not null, so it is a C string.
    !path.is_null() && DEVICES.contains(&unsafe { CStr::from_ptr(path) }.to_bytes())
}

stand_in! {
    open(path: *const c_char, flags: c_int, mode: mode_t) -> c_int =
        open_at(HERE, path, flags, mode),
        has_effect = open_has_effect(flags) && !is_device(path);
    open64(path: *const c_char, flags: c_int, mode: mode_t) -> c_int =
        open_at(HERE, path, flags, mode),
        has_effect = open_has_effect(flags) && !is_device(path);
    openat(from: c_int, path: *const c_char, flags: c_int, mode: mode_t) -> c_int =
        open_at(from, path, flags, mode),
        has_effect = open_has_effect(flags) && !is_device(path);
    openat64(from: c_int, path: *const c_char, flags: c_int, mode: mode_t) -> c_int =
        open_at(from, path, flags, mode),
        has_effect = open_has_effect(flags) && !is_device(path);
    creat(path: *const c_char, mode: mode_t) -> c_int =
        open_at(HERE, path, O_WRONLY | O_CREAT | O_TRUNC, mode),
        has_effect = !is_device(path);
    creat64(path: *const c_char, mode: mode_t) -> c_int =
        open_at(HERE, path, O_WRONLY | O_CREAT | O_TRUNC, mode),
        has_effect = !is_device(path);
    // The variants that `_FORTIFY_SOURCE` calls.
    __open_2(path: *const c_char, flags: c_int) -> c_int = open_at(HERE, path, flags, 0),
        has_effect = open_has_effect(flags) && !is_device(path);
    __open64_2(path: *const c_char, flags: c_int) -> c_int = open_at(HERE, path, flags, 0),
        has_effect = open_has_effect(flags) && !is_device(path);
    __openat_2(from: c_int, path: *const c_char, flags: c_int) -> c_int =
        open_at(from, path, flags, 0),
        has_effect = open_has_effect(flags) && !is_device(path);
    __openat64_2(from: c_int, path: *const c_char, flags: c_int) -> c_int =
        open_at(from, path, flags, 0),
        has_effect = open_has_effect(flags) && !is_device(path);
}

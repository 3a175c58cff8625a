//! Opening.

use std::ffi::c_char;
use std::io;

use holdover_engine::world::syscall::Answer;
use holdover_engine::world::syscall::file::{self, HERE};
use libc::{O_ACCMODE, O_CREAT, O_RDONLY, O_TRUNC, O_WRONLY, c_int, mode_t};

use super::{Use, ask, stand_in};
use crate::call::given;

/// What every machine has, and everybody may write to: nothing of it stays.
const DEVICES: [&[u8]; 3] = [b"/dev/null", b"/dev/zero", b"/dev/full"];
/// These give what the seed gives.
const RANDOM: [&[u8]; 2] = [b"/dev/urandom", b"/dev/random"];

/// # Safety
///
/// The path is a string that ends, or null.
unsafe fn open_at(from: c_int, path: *const c_char, flags: c_int, mode: mode_t) -> Option<c_int> {
    let only_reads = flags & (O_ACCMODE | O_CREAT | O_TRUNC) == O_RDONLY;
    let mut is_device = false;
    let open = |path: &[u8]| -> Answer<c_int> {
        is_device = DEVICES.contains(&path);
        if RANDOM.contains(&path) {
            return file::open_random();
        }
        file::open(from, path, flags, mode)
    };
    let used = if only_reads { Use::Read } else { Use::Change };
    // SAFETY: the caller says so.
    let opened: Answer<c_int> = unsafe { ask(from, path, used, open) };
    let is_missing = |answer: &io::Result<c_int>| answer.is_err();
    given(opened.filter(|answer| !(is_device && is_missing(answer))))
}

stand_in! {
    open(path: *const c_char, flags: c_int, mode: mode_t) -> c_int =
        open_at(HERE, path, flags, mode);
    open64(path: *const c_char, flags: c_int, mode: mode_t) -> c_int =
        open_at(HERE, path, flags, mode);
    openat(from: c_int, path: *const c_char, flags: c_int, mode: mode_t) -> c_int =
        open_at(from, path, flags, mode);
    openat64(from: c_int, path: *const c_char, flags: c_int, mode: mode_t) -> c_int =
        open_at(from, path, flags, mode);
    creat(path: *const c_char, mode: mode_t) -> c_int =
        open_at(HERE, path, O_WRONLY | O_CREAT | O_TRUNC, mode);
    creat64(path: *const c_char, mode: mode_t) -> c_int =
        open_at(HERE, path, O_WRONLY | O_CREAT | O_TRUNC, mode);
    // What C calls that was compiled with checks of its own.
    __open_2(path: *const c_char, flags: c_int) -> c_int = open_at(HERE, path, flags, 0);
    __open64_2(path: *const c_char, flags: c_int) -> c_int = open_at(HERE, path, flags, 0);
    __openat_2(from: c_int, path: *const c_char, flags: c_int) -> c_int =
        open_at(from, path, flags, 0);
    __openat64_2(from: c_int, path: *const c_char, flags: c_int) -> c_int =
        open_at(from, path, flags, 0);
}

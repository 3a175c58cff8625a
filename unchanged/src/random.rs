//! Randomness, derived from the seed.

use std::ffi::c_void;

use holdover_engine::world::machine;
use libc::{c_int, c_uint, size_t, ssize_t};

use crate::stand_in::stand_in;

/// Fills a buffer and returns its size. Returns `None` if this thread has no world.
///
/// # Safety
///
/// `buffer` must be null or writable for `size` bytes.
unsafe fn fill(buffer: *mut c_void, size: size_t) -> Option<ssize_t> {
    if buffer.is_null() || size == 0 {
        return None;
    }
    // SAFETY: `buffer` is writable for `size` bytes, which are initialised before they are borrowed. Zeroing them loses
    // nothing, because either this function or the real call overwrites them.
    let bytes = unsafe {
        buffer.cast::<u8>().write_bytes(0, size);
        std::slice::from_raw_parts_mut(buffer.cast(), size)
    };
    machine::fill_random(bytes).then(|| size.cast_signed())
}

stand_in! {
    getrandom(buffer: *mut c_void, size: size_t, _flags: c_uint) -> ssize_t = fill(buffer, size);
    getentropy(buffer: *mut c_void, size: size_t) -> c_int = fill(buffer, size).map(|_| 0);
}

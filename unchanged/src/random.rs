//! Randomness: of a host, what its seed gives.

use std::ffi::c_void;

use holdover_engine::world::machine;
use libc::{c_int, c_uint, size_t, ssize_t};

use crate::call::output;
use crate::stand_in::stand_in;

/// Fills a buffer, if there is a world on this thread, and says how long it is.
///
/// # Safety
///
/// So many bytes can be written to it.
unsafe fn fill(buffer: *mut c_void, size: size_t) -> Option<ssize_t> {
    // SAFETY: the caller says so.
    let bytes = unsafe { output(buffer, size) };
    (!bytes.is_empty() && machine::fill_random(bytes)).then(|| size.cast_signed())
}

stand_in! {
    getrandom(buffer: *mut c_void, size: size_t, _flags: c_uint) -> ssize_t = fill(buffer, size);
    getentropy(buffer: *mut c_void, size: size_t) -> c_int = fill(buffer, size).map(|_| 0);
}

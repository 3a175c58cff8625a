//! What goes into a call of libc and what comes out of it, in Rust's terms.

use std::ffi::c_void;
use std::io::{self, IoSlice, IoSliceMut};

use libc::{c_int, c_long, c_uint, c_ulong, iovec, size_t, ssize_t};

/// The error code of the last failed call.
pub(crate) fn errno() -> c_int {
    // SAFETY: libc returns a location that this thread can read.
    unsafe { libc::__errno_location().read() }
}

/// Sets the reason for which a call has failed, where C looks for it.
pub(crate) fn set_errno(code: c_int) {
    // SAFETY: libc gives a place that this thread can write to.
    unsafe { libc::__errno_location().write(code) };
}

/// What was answered, as libc says it: a number, or -1 and the reason in `errno`. `None` if nothing was
/// answered, so that the real call has to be made.
pub(crate) fn given<T: From<i8>>(answer: Option<io::Result<T>>) -> Option<T> {
    Some(answer?.unwrap_or_else(|error| {
        set_errno(error.raw_os_error().unwrap_or(libc::EIO));
        T::from(-1)
    }))
}

/// The same for a call that says nothing but whether it has succeeded.
pub(crate) fn done(answer: Option<io::Result<()>>) -> Option<c_int> {
    given(answer.map(|answer| answer.map(|()| 0)))
}

/// The same for a call that says how many bytes it has dealt with.
pub(crate) fn length(answer: Option<io::Result<usize>>) -> Option<ssize_t> {
    given(
        answer.map(|answer| answer.map(|length| ssize_t::try_from(length).unwrap_or(ssize_t::MAX))),
    )
}

/// The bytes to be written.
///
/// # Safety
///
/// `length` bytes can be read at `buffer` for as long as the result lives.
pub(crate) unsafe fn input<'a>(buffer: *const c_void, length: size_t) -> &'a [u8] {
    if buffer.is_null() {
        return &[];
    }
    // SAFETY: the caller says so, and it is not null.
    unsafe { std::slice::from_raw_parts(buffer.cast(), length) }
}

/// The bytes to be read into.
///
/// # Safety
///
/// `length` bytes can be written at `buffer` for as long as the result lives, and nobody else has them.
pub(crate) unsafe fn output<'a>(buffer: *mut c_void, length: size_t) -> &'a mut [u8] {
    if buffer.is_null() {
        return &mut [];
    }
    // SAFETY: the caller says so, and it is not null. Whoever gets the bytes only writes to them, so it does
    // not matter that nobody may have written there before.
    unsafe { std::slice::from_raw_parts_mut(buffer.cast(), length) }
}

/// The pieces to be written.
///
/// # Safety
///
/// There are `count` of them, and each can be read for as long as the result lives.
pub(crate) unsafe fn inputs<'a>(pieces: *const iovec, count: c_int) -> Vec<IoSlice<'a>> {
    // SAFETY: the caller says so.
    let pieces = unsafe { all(pieces, count) };
    // SAFETY: the same.
    pieces
        .iter()
        .map(|piece| IoSlice::new(unsafe { input(piece.iov_base, piece.iov_len) }))
        .collect()
}

/// The pieces to be read into.
///
/// # Safety
///
/// There are `count` of them, each can be written to for as long as the result lives, and nobody else has them.
pub(crate) unsafe fn outputs<'a>(pieces: *const iovec, count: c_int) -> Vec<IoSliceMut<'a>> {
    // SAFETY: the caller says so.
    let pieces = unsafe { all(pieces, count) };
    let piece = |piece: &iovec| {
        // SAFETY: the same.
        IoSliceMut::new(unsafe { output(piece.iov_base, piece.iov_len) })
    };
    pieces.iter().map(piece).collect()
}

/// # Safety
///
/// There are `count` pieces.
unsafe fn all<'a>(pieces: *const iovec, count: c_int) -> &'a [iovec] {
    let Some(count) = usize::try_from(count).ok().filter(|count| *count > 0) else { return &[] };
    // SAFETY: the caller says so.
    unsafe { std::slice::from_raw_parts(pieces, count) }
}

/// A word of the processor, as which each argument of a system call is given, and the result.
pub(crate) trait Word {
    fn of(word: c_long) -> Self;
    fn word(self) -> c_long;
}

macro_rules! number_is_word {
    ($($type:ty),*) => {$(
        #[allow(clippy::cast_possible_truncation, reason = "the upper part is not the call's")]
        #[allow(clippy::cast_sign_loss, clippy::cast_possible_wrap, reason = "all bits are kept")]
        #[allow(clippy::cast_lossless, clippy::unnecessary_cast, reason = "not each is smaller")]
        impl Word for $type {
            fn of(word: c_long) -> Self {
                word as Self
            }

            fn word(self) -> c_long {
                self as c_long
            }
        }
    )*};
}
number_is_word!(c_int, c_uint, c_long, c_ulong, isize, usize);

impl<T> Word for *mut T {
    fn of(word: c_long) -> Self {
        std::ptr::with_exposed_provenance_mut(usize::of(word))
    }

    fn word(self) -> c_long {
        self.expose_provenance().word()
    }
}

impl<T> Word for *const T {
    fn of(word: c_long) -> Self {
        <*mut T>::of(word).cast_const()
    }

    fn word(self) -> c_long {
        self.cast_mut().word()
    }
}

//! Conversion of the arguments and results of libc calls.

use std::ffi::c_void;
use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;

use holdover_engine::world::syscall::{Answer, readable_bytes};
use libc::{c_int, c_long, c_uint, c_ulong, iovec, size_t, ssize_t};

/// The error code of the last failed call.
pub(crate) fn errno() -> c_int {
    // SAFETY: `__errno_location` returns a valid pointer to this thread's `errno`.
    unsafe { libc::__errno_location().read() }
}

pub(crate) fn set_errno(code: c_int) {
    // SAFETY: `__errno_location` returns a valid pointer to this thread's `errno`.
    unsafe { libc::__errno_location().write(code) };
}

/// Converts a simulated result to libc's convention: a value, or -1 with `errno` set. `None` means that the call was
/// not simulated, so the real one must be made.
pub(crate) fn to_libc_result<T: From<i8>>(answer: Option<io::Result<T>>) -> Option<T> {
    Some(answer?.unwrap_or_else(|error| {
        set_errno(error.raw_os_error().unwrap_or(libc::EIO));
        T::from(-1)
    }))
}

/// Like [`to_libc_result`], for a call that returns 0 on success.
pub(crate) fn to_libc_status(answer: Option<io::Result<()>>) -> Option<c_int> {
    to_libc_result(answer.map(|answer| answer.map(|()| 0)))
}

/// Like [`to_libc_result`], for a call that returns a byte count.
pub(crate) fn to_libc_length(answer: Option<io::Result<usize>>) -> Option<ssize_t> {
    to_libc_result(
        answer.map(|answer| answer.map(|length| ssize_t::try_from(length).unwrap_or(ssize_t::MAX))),
    )
}

/// Borrows the source buffer of a write.
///
/// # Safety
///
/// `buffer` must be null, or point to `length` initialised bytes that do not change during `'a`.
pub(crate) unsafe fn input<'a>(buffer: *const c_void, length: size_t) -> &'a [u8] {
    if buffer.is_null() {
        return &[];
    }
    // SAFETY: `buffer` is not null, and its `length` bytes are initialised and unchanged during `'a`.
    unsafe { std::slice::from_raw_parts(buffer.cast(), length) }
}

/// The destination buffer of a read, which may be uninitialised.
pub(crate) type Output<'a> = &'a mut [MaybeUninit<u8>];

/// Borrows the destination buffer of a read.
///
/// # Safety
///
/// `buffer` must be null, or writable for `length` bytes that nothing else accesses during `'a`.
pub(crate) unsafe fn output<'a>(buffer: *mut c_void, length: size_t) -> Output<'a> {
    if buffer.is_null() {
        return &mut [];
    }
    // SAFETY: `buffer` is not null and is exclusively ours for `length` bytes. `MaybeUninit` allows any contents.
    unsafe { std::slice::from_raw_parts_mut(buffer.cast(), length) }
}

/// Borrows the source buffers of a vectored write.
///
/// # Safety
///
/// `vectors` must point to `count` entries, each of which is valid for [`input`].
pub(crate) unsafe fn inputs<'a>(vectors: *const iovec, count: c_int) -> Vec<IoSlice<'a>> {
    // SAFETY: `vectors` points to `count` entries.
    let vectors = unsafe { iovecs(vectors, count) };
    // SAFETY: each entry describes initialised memory that does not change during `'a`.
    let borrow = |vector: &iovec| unsafe { input(vector.iov_base, vector.iov_len) };
    vectors.iter().map(borrow).map(IoSlice::new).collect()
}

/// Borrows the destination buffers of a vectored read.
///
/// # Safety
///
/// `vectors` must point to `count` entries that do not overlap, each of which is valid for [`output`].
pub(crate) unsafe fn outputs<'a>(vectors: *const iovec, count: c_int) -> Vec<Output<'a>> {
    // SAFETY: `vectors` points to `count` entries.
    let vectors = unsafe { iovecs(vectors, count) };
    // SAFETY: each entry describes writable memory that no other entry or reference overlaps.
    vectors.iter().map(|vector| unsafe { output(vector.iov_base, vector.iov_len) }).collect()
}

/// # Safety
///
/// If `count` is positive, `vectors` must point to that many entries, which must not change during `'a`.
unsafe fn iovecs<'a>(vectors: *const iovec, count: c_int) -> &'a [iovec] {
    let Some(count) = usize::try_from(count).ok().filter(|count| *count > 0) else { return &[] };
    // SAFETY: `count` is positive, so `vectors` points to that many entries.
    unsafe { std::slice::from_raw_parts(vectors, count) }
}

/// Runs `read` on zeroed scratch buffers, then copies the bytes that it `filled` to `buffers`.
///
/// The simulated kernel needs initialised memory. Zeroing `buffers` instead would destroy their contents beyond the end
/// of a short read, which a real call preserves.
pub(crate) fn read_into<T>(
    descriptor: c_int,
    buffers: &mut [Output<'_>],
    read: impl FnOnce(&mut [IoSliceMut<'_>]) -> Answer<T>,
    filled: fn(&T) -> usize,
) -> Answer<T> {
    /// Zeroing this many bytes is cheaper than counting a socket's queue.
    const SMALL_BYTES: usize = 4_096;
    let mut size: usize = buffers.iter().map(|buffer| buffer.len()).sum();
    if size > SMALL_BYTES
        && let Some(Ok(queued)) = readable_bytes(descriptor)
    {
        // An empty read would succeed instead of blocking.
        size = size.min(queued.max(1));
    }
    let mut scratch = vec![0; size];
    // The split matters to direct I/O, `eventfd` and `/dev/urandom`.
    let mut rest = &mut scratch[..];
    let split = |buffer: &Output<'_>| {
        let length = buffer.len().min(rest.len());
        IoSliceMut::new(rest.split_off_mut(..length).unwrap_or_default())
    };
    let result = read(&mut buffers.iter().map(split).collect::<Vec<_>>())?;
    let mut bytes = &scratch[..result.as_ref().map_or(0, filled)];
    for buffer in buffers {
        let (head, tail) = bytes.split_at(buffer.len().min(bytes.len()));
        // SAFETY: `head` is no longer than `buffer`, and lies in a separate allocation.
        unsafe {
            buffer.as_mut_ptr().cast::<u8>().copy_from_nonoverlapping(head.as_ptr(), head.len());
        }
        bytes = tail;
    }
    Some(result)
}

/// A value that is passed to or returned from a system call in one register.
pub(crate) trait Word {
    fn of(word: c_long) -> Self;
    fn word(self) -> c_long;
}

macro_rules! impl_word {
    ($($type:ty),*) => {$(
        #[allow(clippy::cast_possible_truncation, reason = "calls ignore the upper bits")]
        #[allow(clippy::cast_sign_loss, clippy::cast_possible_wrap, reason = "all bits are kept")]
        #[allow(clippy::cast_lossless, clippy::unnecessary_cast, reason = "the widths vary")]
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
impl_word!(c_int, c_uint, c_long, c_ulong, isize, usize);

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

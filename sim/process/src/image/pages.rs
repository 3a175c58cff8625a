//! The storage for an image's pages.

use std::ptr::{self, NonNull};
use std::slice;

use nix::errno::Errno;

/// Bytes that forks do not inherit. Every sandbox is a fork of this process, so ordinary memory
/// would slow it down, and would stay in use for as long as the sandbox.
pub(super) struct Pages {
    start: NonNull<u8>,
    length: usize,
}

// SAFETY: the value owns its mapping, like a `Box<[u8]>`.
unsafe impl Send for Pages {}
// SAFETY: a shared reference allows only reading.
unsafe impl Sync for Pages {}

impl Pages {
    pub(super) fn zeroed(length: usize) -> nix::Result<Self> {
        let protection = libc::PROT_READ | libc::PROT_WRITE;
        let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS;
        // SAFETY: creates a new mapping, and changes only that.
        unsafe {
            let start = libc::mmap(ptr::null_mut(), length, protection, flags, -1, 0);
            let start = NonNull::new(Errno::result(start)?).ok_or(Errno::ENOMEM)?;
            libc::madvise(start.as_ptr(), length, libc::MADV_DONTFORK);
            libc::madvise(start.as_ptr(), length, libc::MADV_HUGEPAGE);
            Ok(Self { start: start.cast(), length })
        }
    }

    /// Frees all but the first `length` bytes, which must be whole pages.
    pub(super) fn truncate(&mut self, length: usize) {
        assert!(length <= self.length);
        // SAFETY: the range is the end of the mapping, and `self` is borrowed exclusively.
        unsafe { libc::munmap(self.start.as_ptr().add(length).cast(), self.length - length) };
        self.length = length;
    }

    pub(super) fn bytes(&self) -> &[u8] {
        // SAFETY: the mapping is initialised and lives as long as `self`.
        unsafe { slice::from_raw_parts(self.start.as_ptr(), self.length) }
    }

    pub(super) fn bytes_mut(&mut self) -> &mut [u8] {
        // SAFETY: the mapping is initialised, and `self` is borrowed exclusively.
        unsafe { slice::from_raw_parts_mut(self.start.as_ptr(), self.length) }
    }
}

impl Drop for Pages {
    fn drop(&mut self) {
        // SAFETY: no reference into the mapping is left.
        unsafe { libc::munmap(self.start.as_ptr().cast(), self.length) };
    }
}

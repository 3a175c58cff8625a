//! The supervisor's mapping of the page from which programs read their clocks.

use std::fs::File;
use std::os::fd::AsRawFd as _;
use std::ptr::{self, NonNull};
use std::sync::atomic::AtomicU64;

use nix::errno::Errno;

/// The monotonic time, the remaining readings, an offset for each clock id, and the duration of a reading.
type Words = [AtomicU64; 15];

pub(super) struct ClockPage(NonNull<Words>);

impl ClockPage {
    /// The file must be long enough, and must stay so.
    pub(super) fn map(file: &File) -> nix::Result<Self> {
        let (length, protection) = (size_of::<Words>(), libc::PROT_READ | libc::PROT_WRITE);
        // SAFETY: creates a new mapping, and changes only that.
        unsafe {
            let start = libc::mmap(
                ptr::null_mut(),
                length,
                protection,
                libc::MAP_SHARED,
                file.as_raw_fd(),
                0,
            );
            let start = NonNull::new(Errno::result(start)?).ok_or(Errno::ENOMEM)?;
            // Other sandboxes are forks of this process.
            libc::madvise(start.as_ptr(), length, libc::MADV_DONTFORK);
            Ok(Self(start.cast()))
        }
    }

    pub(super) fn words(&self) -> &Words {
        // SAFETY: the mapping lives as long as `self`, and atomics allow other writers.
        unsafe { self.0.as_ref() }
    }
}

impl Drop for ClockPage {
    fn drop(&mut self) {
        // SAFETY: no reference into the mapping is left.
        unsafe { libc::munmap(self.0.as_ptr().cast(), size_of::<Words>()) };
    }
}

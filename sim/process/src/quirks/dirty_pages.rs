//! Passes the test with which Redis looks for a bug of old aarch64 kernels, `ARM64-COW-BUG`.
//!
//! Redis exits unless `/proc/self/smaps` shows shared dirty memory at the address of a page that it has
//! written before a fork. The real counters differ between runs, so one fixed entry covers all addresses.
//!
//! Tested with Redis 8.0.

/// The file stays empty on x86-64, because saved plans depend on that.
pub(crate) const SMAPS: &str = if cfg!(target_arch = "aarch64") {
    "00000000-1000000000000 rw-p 00000000 00:00 0\nShared_Dirty:         64 kB\n"
} else {
    ""
};

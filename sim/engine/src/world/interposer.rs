//! Whether this process interposes on libc.

use std::sync::atomic::{AtomicBool, Ordering};

/// Set once, before anything runs.
static IS_ACTIVE: AtomicBool = AtomicBool::new(false);

/// Whether libc is interposed in this process.
pub fn is_active() -> bool {
    IS_ACTIVE.load(Ordering::Relaxed)
}

/// Declares that libc is interposed. Call it before `main`.
///
/// Hosts rely on this: without an actual interposer they would wait in real time.
pub fn is_asked_from_now_on() {
    IS_ACTIVE.store(true, Ordering::Relaxed);
}

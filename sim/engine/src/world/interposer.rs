//! Whether this process interposes on libc.

use std::sync::atomic::{AtomicBool, Ordering};

/// Set once, before anything runs.
static IS_ACTIVE: AtomicBool = AtomicBool::new(false);
static IS_MISSING: AtomicBool = AtomicBool::new(false);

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

/// Declares that the test relies on interposition, which this platform lacks. This affects the whole process.
///
/// ```standalone_crate
/// holdover_engine::world::machine::miss_interposer();
/// let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
/// let outcome = shop.sweep().runs(1).run();
/// assert!(outcome.failures[0].finding.explanation().contains("needs x86-64 Linux"));
/// ```
#[doc(hidden)]
pub fn miss_interposer() {
    IS_MISSING.store(true, Ordering::Relaxed);
}

/// The reason why in-process hosts must not run, after [`miss_interposer`].
pub(super) fn refusal() -> Option<&'static str> {
    IS_MISSING.load(Ordering::Relaxed).then_some(
        "`holdover_unchanged` needs x86-64 Linux with glibc, so this host would use real sockets, files and clocks. \
         On aarch64 Linux, add `.isolated()` to the system. Elsewhere, remove `use holdover_unchanged as _;` \
         and use `holdover::{net, fs, time}`",
    )
}

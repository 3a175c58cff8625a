//! Kernel traps for the two ways in which code can bypass libc: the `syscall` and `rdtsc` instructions.

mod handler;
mod system_call;
pub(crate) mod timestamp;

use std::sync::LazyLock;

/// Tools such as Valgrind make system calls of their own on the traced thread, so the traps can be turned off.
static IS_WANTED: LazyLock<bool> =
    LazyLock::new(|| std::env::var_os("HOLDOVER_TRAPS").is_none_or(|value| value != "off"));

/// Enables the traps on the calling thread. Returns whether system calls are trapped.
pub(crate) fn enable() -> bool {
    if !*IS_WANTED || cfg!(holdover_tsan) {
        return false;
    }
    timestamp::enable();
    system_call::enable()
}

/// Disables the traps on the calling thread.
pub(crate) fn disable() {
    timestamp::disable();
    system_call::disable();
}

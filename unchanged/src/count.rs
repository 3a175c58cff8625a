//! What code on hosts has called: told when the process ends, if `HOLDOVER_SYSCALLS` is set.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use holdover_engine::world::machine;
use holdover_engine::world::syscall::host_name;

use crate::call::{errno, set_errno};

/// Set once, before `main`.
static IS_ON: AtomicBool = AtomicBool::new(false);

/// How often each function was answered, and how often passed on, by host and name.
static COUNTS: Mutex<BTreeMap<(String, &str), [u64; 2]>> = Mutex::new(BTreeMap::new());

/// Counts from now on, if somebody wants to know.
pub(crate) fn begin() {
    if std::env::var_os("HOLDOVER_SYSCALLS").is_some() {
        // SAFETY: the function can be called at any time before the process has ended.
        if unsafe { libc::atexit(tell) } == 0 {
            IS_ON.store(true, Ordering::Relaxed);
        }
    }
}

/// A function of libc was called, and answered by the world or passed on.
pub(crate) fn note(name: &'static str, is_answered: bool) {
    if IS_ON.load(Ordering::Relaxed) {
        count(name, is_answered);
    }
}

#[cold]
fn count(name: &'static str, is_answered: bool) {
    // Whoever is on no host is none of our business.
    let Some(host) = host_name() else { return };
    let reason = errno();
    // Not as the host: else who waits for the lock gives his turn away, and the run is another one.
    machine::aside(|| {
        let mut counts = COUNTS.lock().unwrap_or_else(PoisonError::into_inner);
        counts.entry((host, name)).or_default()[usize::from(!is_answered)] += 1;
    });
    set_errno(reason);
}

extern "C" fn tell() {
    IS_ON.store(false, Ordering::Relaxed);
    let counts = COUNTS.lock().unwrap_or_else(PoisonError::into_inner);
    let mut table =
        format!("{:<16} {:<22} {:>12} {:>12}\n", "host", "call", "answered", "passed on");
    for ((host, name), [answered, passed_on]) in &*counts {
        let _ = writeln!(table, "{host:<16} {name:<22} {answered:>12} {passed_on:>12}");
    }
    eprint!("{table}");
}

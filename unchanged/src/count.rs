//! Per-host call counts, which are printed at exit if `HOLDOVER_SYSCALLS` is set.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use holdover_engine::world::machine;
use holdover_engine::world::syscall::host_name;

use crate::call::{errno, set_errno};

/// Set once, before `main`.
static IS_ON: AtomicBool = AtomicBool::new(false);

/// The numbers of simulated and forwarded calls, by host and function.
static COUNTS: Mutex<BTreeMap<(String, &str), [u64; 2]>> = Mutex::new(BTreeMap::new());

/// Starts counting if `HOLDOVER_SYSCALLS` is set.
pub(crate) fn begin() {
    if std::env::var_os("HOLDOVER_SYSCALLS").is_some() {
        // SAFETY: `print_counts` uses only statics, which are still valid at exit.
        if unsafe { libc::atexit(print_counts) } == 0 {
            IS_ON.store(true, Ordering::Relaxed);
        }
    }
}

/// Records a call to a libc function.
pub(crate) fn note(name: &'static str, is_simulated: bool) {
    if IS_ON.load(Ordering::Relaxed) {
        count(name, is_simulated);
    }
}

#[cold]
fn count(name: &'static str, is_simulated: bool) {
    let Some(host) = host_name() else { return };
    let saved_errno = errno();
    // Lock outside the simulation. Otherwise contention would give up the turn and change the run.
    machine::aside(|| {
        let mut counts = COUNTS.lock().unwrap_or_else(PoisonError::into_inner);
        counts.entry((host, name)).or_default()[usize::from(!is_simulated)] += 1;
    });
    set_errno(saved_errno);
}

extern "C" fn print_counts() {
    IS_ON.store(false, Ordering::Relaxed);
    let counts = COUNTS.lock().unwrap_or_else(PoisonError::into_inner);
    let mut table =
        format!("{:<16} {:<22} {:>12} {:>12}\n", "host", "call", "answered", "passed on");
    for ((host, name), [answered, passed_on]) in &*counts {
        let _ = writeln!(table, "{host:<16} {name:<22} {answered:>12} {passed_on:>12}");
    }
    eprint!("{table}");
}

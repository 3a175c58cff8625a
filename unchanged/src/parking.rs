//! Isolation of worlds from the process-wide state of `parking_lot`, which tokio's `full` feature enables.
//!
//! `parking_lot` queues all waiting threads of a process in one hash table. Two things in it would let one run disturb
//! another: contention for a bucket's lock (see [`contention`](crate::contention)), and each bucket's timer for
//! eventual fairness, which this module disables.

use std::cell::Cell;
use std::sync::{Barrier, Once};
use std::thread;
use std::time::Duration;

thread_local! {
    static IS_REGISTERING: Cell<bool> = const { Cell::new(false) };
}

/// The time to show while the table may be growing. Buckets created then never switch to fair unlocking, which would
/// depend on addresses and on earlier runs.
pub(crate) fn clock_override() -> Option<Duration> {
    IS_REGISTERING.get().then_some(Duration::from_secs(1 << 40))
}

/// Registers the calling thread with `parking_lot`, which is the only occasion on which its table grows.
pub(crate) fn register_thread() {
    /// Makes the table so large that threads outside the worlds are unlikely to grow it.
    const THREADS: usize = 48;
    static GROWN: Once = Once::new();
    GROWN.call_once(|| {
        let all = Barrier::new(THREADS);
        thread::scope(|scope| {
            for _ in 0..THREADS {
                scope.spawn(|| {
                    register();
                    all.wait();
                });
            }
        });
    });
    register();
}

fn register() {
    static KEY: u8 = 0;
    let token = parking_lot_core::DEFAULT_PARK_TOKEN;
    IS_REGISTERING.set(true);
    // SAFETY: the key is an address of our own, and the failed validation returns without parking.
    unsafe {
        parking_lot_core::park((&raw const KEY).addr(), || false, || (), |_, _| (), token, None)
    };
    IS_REGISTERING.set(false);
}

//! Isolation of worlds from the process-wide state of `parking_lot`, which tokio's `full` feature enables.
//!
//! `parking_lot` queues all waiting threads of a process in one hash table. Two things in it would let one run disturb
//! another: contention for a bucket's lock, and each bucket's timer for eventual fairness.

use std::backtrace::Backtrace;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::ffi::{c_int, c_void};
use std::sync::{Barrier, Once, PoisonError, RwLock};
use std::thread;
use std::time::Duration;

use holdover_engine::world::machine;

/// The kind of `parking_lot` lock for which a thread yields or waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Contended {
    /// A bucket of the table. No thread gives up its turn while it holds one, so the holder is outside this world.
    Bucket,
    /// A mutex or reader-writer lock, whose holder can be anywhere.
    Lock,
}

/// Enough to reach from here to the lock's own function in an unoptimised build.
const FRAMES: usize = 16;

#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct CallSite {
    addresses: [usize; FRAMES],
    length: usize,
}

impl CallSite {
    fn current() -> Self {
        unsafe extern "C" {
            fn _Unwind_Backtrace(
                visit: extern "C" fn(*mut c_void, *mut c_void) -> c_int,
                site: *mut c_void,
            ) -> c_int;
            fn _Unwind_GetIP(frame: *mut c_void) -> usize;
        }
        extern "C" fn visit(frame: *mut c_void, site: *mut c_void) -> c_int {
            // SAFETY: the unwinder passes a live frame, and the pointer that it was given.
            let (site, address) = unsafe { (&mut *site.cast::<CallSite>(), _Unwind_GetIP(frame)) };
            site.addresses[site.length] = address;
            site.length += 1;
            c_int::from(site.length == FRAMES)
        }
        let mut site = Self::default();
        // SAFETY: `site` outlives the walk.
        unsafe { _Unwind_Backtrace(visit, (&raw mut site).cast()) };
        site
    }
}

/// The lock that the calling thread is trying to take. All of `parking_lot`'s waits make the same system call, so
/// only the call stack tells them apart.
pub(crate) fn contended() -> Option<Contended> {
    static KNOWN: RwLock<BTreeMap<CallSite, Option<Contended>>> = RwLock::new(BTreeMap::new());
    machine::natively(|| {
        let site = CallSite::current();
        if let Some(known) = KNOWN.read().unwrap_or_else(PoisonError::into_inner).get(&site) {
            return *known;
        }
        let kind = classify(&Backtrace::force_capture().to_string());
        KNOWN.write().unwrap_or_else(PoisonError::into_inner).insert(site, kind);
        kind
    })
}

fn classify(backtrace: &str) -> Option<Contended> {
    const LOCKS: [&str; 3] =
        ["parking_lot::raw_mutex::", "parking_lot::raw_rwlock::", "dashmap::lock::"];
    // None of these functions calls the user's code, so a match is always the innermost wait.
    if backtrace.contains("parking_lot_core::word_lock::") {
        Some(Contended::Bucket)
    } else {
        LOCKS.iter().any(|lock| backtrace.contains(lock)).then_some(Contended::Lock)
    }
}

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

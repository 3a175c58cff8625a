//! Classification of a wait by its call stack. The holder of a contended lock may be outside the world.

use std::backtrace::Backtrace;
use std::collections::BTreeMap;
use std::ffi::{c_int, c_void};
use std::sync::{PoisonError, RwLock};

use holdover_engine::world::machine;

/// The primitive for which a thread yields or waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Contended {
    /// A bucket of `parking_lot`'s table. No thread gives up its turn while it holds one, so the holder is outside this world.
    Bucket,
    /// A `parking_lot` mutex or reader-writer lock, whose holder can be anywhere.
    Lock,
    /// A condition variable of `std`, which has no holder.
    Condition,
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

/// The primitive that the calling thread is waiting for. They all make the same system call.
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
    } else if backtrace.contains("::condvar::futex::") && !backtrace.contains("lock_contended") {
        Some(Contended::Condition)
    } else {
        LOCKS.iter().any(|lock| backtrace.contains(lock)).then_some(Contended::Lock)
    }
}

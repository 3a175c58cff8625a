//! The functions that would be called without this crate.

use std::ffi::{CStr, c_void};
use std::ptr::null_mut;
use std::sync::atomic::{AtomicPtr, Ordering};

/// A function of libc, looked up when it is called first.
pub(crate) struct Real {
    name: &'static CStr,
    address: AtomicPtr<c_void>,
}

impl Real {
    pub(crate) const fn new(name: &'static CStr) -> Self {
        Self { name, address: AtomicPtr::new(null_mut()) }
    }

    /// Where it is.
    pub(crate) fn address(&self) -> *mut c_void {
        let known = self.address.load(Ordering::Relaxed);
        if !known.is_null() {
            return known;
        }
        let found = find(self.name);
        // Nothing can be said here by a panic: whoever called is written in C.
        if found.is_null() {
            std::process::abort();
        }
        self.address.store(found, Ordering::Relaxed);
        found
    }
}

/// Where the next function with this name is.
fn find(name: &CStr) -> *mut c_void {
    // ThreadSanitizer puts functions before libc's, too, and misses threads and locks that pass them by.
    if cfg!(holdover_tsan) {
        let name = [b"__interceptor_".as_slice(), name.to_bytes_with_nul()].concat();
        // SAFETY: as below.
        let found = unsafe { libc::dlsym(libc::RTLD_DEFAULT, name.as_ptr().cast()) };
        if !found.is_null() {
            return found;
        }
    }
    // SAFETY: the name is a string that ends; `dlsym` may be called at any time and by any thread.
    unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) }
}

/// Calls the function of libc that has the name and the type of the one that this stands in.
macro_rules! real {
    ($name:ident($($argument:expr),*) as $type:ty) => {{
        static REAL: $crate::real::Real = $crate::real::Real::new(
            // SAFETY: a literal with a zero at its end, and none before.
            unsafe { ::std::ffi::CStr::from_bytes_with_nul_unchecked(concat!(stringify!($name), "\0").as_bytes()) },
        );
        ::holdover_engine::world::machine::natively(|| {
            // SAFETY: libc declares the function of this name with this type. What it demands of its arguments,
            // our caller has to keep as well: they are passed on as they came.
            unsafe { ::std::mem::transmute::<*mut ::std::ffi::c_void, $type>(REAL.address())($($argument),*) }
        })
    }};
}
pub(crate) use real;

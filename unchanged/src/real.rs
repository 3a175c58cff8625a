//! Access to the libc functions that this crate replaces.

use std::ffi::{CStr, c_void};
use std::ptr::null_mut;
use std::sync::atomic::{AtomicPtr, Ordering};

/// A libc function, resolved on first use.
pub(crate) struct Real {
    name: &'static CStr,
    address: AtomicPtr<c_void>,
}

impl Real {
    pub(crate) const fn new(name: &'static CStr) -> Self {
        Self { name, address: AtomicPtr::new(null_mut()) }
    }

    pub(crate) fn address(&self) -> *mut c_void {
        let cached = self.address.load(Ordering::Relaxed);
        if !cached.is_null() {
            return cached;
        }
        let found = find(self.name);
        // A panic must not unwind into a C caller.
        if found.is_null() {
            std::process::abort();
        }
        self.address.store(found, Ordering::Relaxed);
        found
    }
}

/// Finds the next definition of `name` after this crate's.
fn find(name: &CStr) -> *mut c_void {
    // ThreadSanitizer interposes libc too, and would miss threads and locks that bypass it.
    if cfg!(holdover_tsan) {
        let name = [b"__interceptor_".as_slice(), name.to_bytes_with_nul()].concat();
        // SAFETY: `name` ends with a NUL, and `dlsym` is thread-safe.
        let found = unsafe { libc::dlsym(libc::RTLD_DEFAULT, name.as_ptr().cast()) };
        if !found.is_null() {
            return found;
        }
    }
    // SAFETY: `name` is a C string, and `dlsym` is thread-safe.
    unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) }
}

/// Calls the real libc function. The type must match its declaration, and the arguments must be valid for it.
macro_rules! real {
    ($name:ident($($argument:expr),*) as $type:ty) => {{
        static REAL: $crate::real::Real = $crate::real::Real::new(
            // SAFETY: an identifier contains no NUL, and one is appended.
            unsafe { ::std::ffi::CStr::from_bytes_with_nul_unchecked(concat!(stringify!($name), "\0").as_bytes()) },
        );
        ::holdover_engine::world::machine::natively(|| {
            // SAFETY: the address is that of libc's function, and each use of this macro gives its declared type and
            // arguments that are valid for it.
            unsafe { ::std::mem::transmute::<*mut ::std::ffi::c_void, $type>(REAL.address())($($argument),*) }
        })
    }};
}
pub(crate) use real;

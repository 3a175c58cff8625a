//! Memory-mapped files.
//!
//! A mapping is real anonymous memory. The simulated kernel copies changes in both directions, so the mapping and the
//! file stay coherent.

use std::collections::BTreeMap;
use std::ffi::c_void;
use std::ptr::{NonNull, null_mut};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use holdover_engine::world::syscall::file::{self, Memory};
use holdover_engine::world::syscall::is_simulated;
use libc::{
    EINVAL, ENOMEM, MAP_ANONYMOUS, MAP_FAILED, MAP_FIXED, MAP_NORESERVE, MAP_PRIVATE, MAP_SHARED,
    MS_SYNC, PROT_READ, PROT_WRITE, c_int, off_t, size_t,
};

use super::delayed;
use super::stand_in;
use crate::call::{set_errno, to_libc_status};
use crate::guard::map_has_effect;
use crate::real::real;

/// An anonymous mapping, which is readable and writable until it is dropped.
#[derive(Debug)]
struct Region {
    address: NonNull<u8>,
    length: usize,
}

// SAFETY: a `Region` owns its mapping, which any thread may access or unmap.
unsafe impl Send for Region {}
// SAFETY: `load` and `store` run only on the thread that has the turn, so they cannot race with the host's code.
unsafe impl Sync for Region {}

/// The simulated kernel's reference to a region.
#[derive(Debug)]
struct Shared(Arc<Region>);

/// The mapped regions by address. Those of a crashed process stay, because pointers into them may survive.
static REGIONS: Mutex<BTreeMap<usize, Arc<Region>>> = Mutex::new(BTreeMap::new());
/// The size of `REGIONS`, which lets calls on other memory skip the lock.
static COUNT: AtomicUsize = AtomicUsize::new(0);

impl Region {
    fn new(length: usize) -> Option<Self> {
        let (access, kind) = (PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE);
        let address = real_mmap(null_mut(), length, access, kind, -1, 0);
        if address == MAP_FAILED {
            return None;
        }
        NonNull::new(address.cast()).map(|address| Self { address, length })
    }
}

impl Drop for Region {
    fn drop(&mut self) {
        let (address, length) = (self.address.as_ptr().cast(), self.length);
        real!(munmap(address, length) as unsafe extern "C" fn(*mut c_void, size_t) -> c_int);
    }
}

impl Memory for Shared {
    fn address(&self) -> usize {
        self.0.address.addr().get()
    }

    fn length(&self) -> usize {
        self.0.length
    }

    fn load(&self, bytes: &mut [u8]) {
        assert!(bytes.len() <= self.0.length, "access beyond the end of the mapping");
        let from = self.0.address.as_ptr();
        // SAFETY: the mapping lives as long as `self`, the assertion bounds the copy, and `bytes` is exclusive.
        unsafe { bytes.as_mut_ptr().copy_from_nonoverlapping(from, bytes.len()) };
    }

    fn store(&self, from: usize, bytes: &[u8]) {
        assert!(from + bytes.len() <= self.0.length, "access beyond the end of the mapping");
        // SAFETY: the mapping lives as long as `self`, the assertion bounds the copy, and `bytes` is the kernel's
        // memory.
        unsafe {
            self.0.address.as_ptr().add(from).copy_from_nonoverlapping(bytes.as_ptr(), bytes.len());
        };
    }
}

fn with_regions<T>(call: impl FnOnce(&mut BTreeMap<usize, Arc<Region>>) -> T) -> Option<T> {
    if COUNT.load(Ordering::Acquire) == 0 {
        return None;
    }
    Some(call(&mut REGIONS.lock().unwrap_or_else(PoisonError::into_inner)))
}

/// The start of the file mapping that contains `address`.
fn region_start(address: *mut c_void) -> Option<usize> {
    with_regions(|regions| {
        let (from, region) = regions.range(..=address.addr()).next_back()?;
        (address.addr() < from + region.length).then_some(*from)
    })?
}

fn real_mmap(
    address: *mut c_void,
    length: size_t,
    access: c_int,
    flags: c_int,
    descriptor: c_int,
    offset: off_t,
) -> *mut c_void {
    real!(mmap(address, length, access, flags, descriptor, offset)
        as unsafe extern "C" fn(*mut c_void, size_t, c_int, c_int, c_int, off_t) -> *mut c_void)
}

fn failed(code: c_int) -> *mut c_void {
    set_errno(code);
    MAP_FAILED
}

fn map(length: size_t, flags: c_int, descriptor: c_int, offset: off_t) -> Option<*mut c_void> {
    if flags & MAP_ANONYMOUS != 0 || !is_simulated(descriptor) {
        return None;
    }
    let offset = usize::try_from(offset).ok().filter(|offset| offset % 4_096 == 0);
    let (Some(offset), 1.., 0) = (offset, length, flags & MAP_FIXED) else {
        return Some(failed(EINVAL));
    };
    let Some(region) = Region::new(length) else { return Some(failed(ENOMEM)) };
    let region = Arc::new(region);
    let address: *mut c_void = region.address.as_ptr().cast();
    let is_shared = flags & MAP_SHARED != 0;
    let mapped = file::map(descriptor, offset, is_shared, Box::new(Shared(Arc::clone(&region))));
    if to_libc_status(mapped) != Some(0) {
        return Some(MAP_FAILED);
    }
    REGIONS.lock().unwrap_or_else(PoisonError::into_inner).insert(address.addr(), region);
    COUNT.fetch_add(1, Ordering::Release);
    Some(address)
}

fn unmap(address: *mut c_void, length: size_t) -> Option<c_int> {
    let from = region_start(address)?;
    let whole = with_regions(|regions| {
        regions.get(&from).map(|region| region.length.next_multiple_of(4_096))
    })??;
    if from != address.addr() || length.next_multiple_of(4_096) != whole {
        set_errno(EINVAL); // Partial unmapping is not supported.
        return Some(-1);
    }
    // If the host is gone, there is no file to write back to.
    let _written_back = file::unmap(from);
    let region = with_regions(|regions| regions.remove(&from))?;
    COUNT.fetch_sub(1, Ordering::Release);
    drop(region);
    Some(0)
}

stand_in! {
    mmap(
        address: *mut c_void, length: size_t, access: c_int, flags: c_int, descriptor: c_int,
        offset: off_t
    ) -> *mut c_void = map(length, flags, descriptor, offset),
        has_effect = map_has_effect(flags, descriptor);
    mmap64(
        address: *mut c_void, length: size_t, access: c_int, flags: c_int, descriptor: c_int,
        offset: off_t
    ) -> *mut c_void = map(length, flags, descriptor, offset),
        has_effect = map_has_effect(flags, descriptor);
    munmap(address: *mut c_void, length: size_t) -> c_int = unmap(address, length);
    msync(address: *mut c_void, length: size_t, flags: c_int) -> c_int =
        region_start(address).map(|_| {
            let synced = file::sync_mapped_range(address.addr(), length, flags & MS_SYNC != 0);
            to_libc_status(delayed(synced)).unwrap_or(0)
        });
    // The region must stay readable and writable, because the simulated kernel accesses it.
    mprotect(address: *mut c_void, _length: size_t, _access: c_int) -> c_int =
        region_start(address).map(|_| 0);
    madvise(address: *mut c_void, _length: size_t, _advice: c_int) -> c_int =
        region_start(address).map(|_| 0);
    // Callers fall back to a new mapping.
    mremap(
        address: *mut c_void, _old_length: size_t, _new_length: size_t, _flags: c_int,
        _new_address: *mut c_void
    ) -> *mut c_void = region_start(address).map(|_| failed(ENOMEM));
}

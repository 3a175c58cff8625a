//! Finds out whether a host's closure changes the memory that it captures.
//!
//! ```ignore
//! world.host("bank", move || serve(config.clone())); // Only reads, so a copy of the memory serves as well.
//! world.host("bank", move || serve(Arc::clone(&ledger))); // Changes a count, and may share the ledger.
//! ```
//!
//! The closure's future is `'static`, so it can reach captured memory only through an `Arc`, an `Rc` or a channel that
//! the closure has cloned. That changes a reference count. The memory that the process has inherited is therefore
//! read-only while the closure is called, and a write to it raises `SIGSEGV`. glibc would also allocate there, so the
//! executable takes its memory from a new region until then.
//!
//! A leaked reference that only the future writes through is not found. Any other doubt counts as a change.

use std::ffi::{c_int, c_void};
use std::ops::Range;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{mem, ptr};

use nix::unistd::getpid;

use super::fresh_heap;
use super::statics::Statics;
use crate::{arch, tracee};

const READ_WRITE: c_int = libc::PROT_READ | libc::PROT_WRITE;

/// Set only in a process that watches its captures.
static INHERITED: OnceLock<Vec<Range<usize>>> = OnceLock::new();
static IS_CHANGED: AtomicBool = AtomicBool::new(false);

/// The writable memory of this process that belongs to no file.
pub(super) fn anonymous_memory() -> Vec<Range<usize>> {
    let mut mappings = tracee::mappings(getpid());
    mappings.retain(|mapping| mapping.protection == READ_WRITE && mapping.object.1 == 0);
    mappings
        .iter()
        .map(|mapping| mapping.addresses.start as _..mapping.addresses.end as _)
        .collect()
}

/// Prepares [`changes_captures`]. `memory` is the [`anonymous_memory`] of the new fork.
///
/// # Safety
///
/// The process must have only the calling thread, and `creator`.
pub(super) unsafe fn watch(memory: &[Range<usize>], statics: &Statics, creator: libc::pthread_t) {
    // SAFETY: both threads exist.
    let stacks = unsafe { [stack_of(creator), stack_of(libc::pthread_self())] };
    let mut inherited = memory.to_vec();
    for own in stacks.into_iter().chain([statics.addresses()]) {
        let page = arch::page_bytes() as usize;
        let (start, end) = (own.start / page * page, own.end.next_multiple_of(page));
        let parts = |range: &Range<usize>| {
            [range.start..range.end.min(start), range.start.max(end)..range.end]
        };
        inherited = inherited.iter().flat_map(parts).filter(|part| !part.is_empty()).collect();
    }
    // SAFETY: `creator` allocates nothing any more.
    if !inherited.is_empty() && unsafe { fresh_heap::start(statics) }.is_ok() {
        INHERITED.get_or_init(|| inherited);
    }
}

/// Calls a host's closure, and tells whether it has changed inherited memory. `None` if that is not watched.
pub(super) fn changes_captures(boot: &mut dyn FnMut()) -> Option<bool> {
    extern "C" fn note_change(_: c_int) {
        IS_CHANGED.store(true, Ordering::SeqCst);
        // The write is repeated when this returns.
        protect(READ_WRITE);
    }
    if INHERITED.get().is_none() {
        boot();
        return None;
    }
    // SAFETY: the structures are valid when zeroed, and the handler only makes system calls.
    let previous = unsafe {
        let (mut action, mut previous): (libc::sigaction, libc::sigaction) = mem::zeroed();
        action.sa_sigaction = note_change as *const () as usize;
        // A second fault is a real crash.
        action.sa_flags = libc::SA_RESETHAND;
        libc::sigaction(libc::SIGSEGV, &raw const action, &raw mut previous);
        previous
    };
    let is_protected = protect(libc::PROT_READ);
    boot();
    protect(READ_WRITE);
    // SAFETY: restores an earlier action.
    unsafe { libc::sigaction(libc::SIGSEGV, &raw const previous, ptr::null_mut()) };
    fresh_heap::stop();
    Some(!is_protected || IS_CHANGED.load(Ordering::SeqCst))
}

/// Returns whether every range has the protection.
fn protect(protection: c_int) -> bool {
    let mut is_complete = true;
    for range in INHERITED.get().into_iter().flatten() {
        // SAFETY: the handler allows any write that this forbids.
        is_complete &=
            unsafe { libc::mprotect(range.start as *mut c_void, range.len(), protection) } == 0;
    }
    is_complete
}

/// The stack of a thread, which includes its thread-locals.
unsafe fn stack_of(thread: libc::pthread_t) -> Range<usize> {
    let (mut start, mut bytes) = (ptr::null_mut(), 0);
    // SAFETY: the caller passes a live thread, and the first call initializes the attributes.
    unsafe {
        let mut attributes = mem::zeroed();
        libc::pthread_getattr_np(thread, &raw mut attributes);
        libc::pthread_attr_getstack(&raw const attributes, &raw mut start, &raw mut bytes);
        libc::pthread_attr_destroy(&raw mut attributes);
    }
    start.addr()..start.addr() + bytes
}

//! Serves the executable's calls to `malloc` from a new region for a while, so that they change no inherited memory.
//!
//! The executable calls glibc through addresses that the loader has stored in its relocated data. This replaces
//! them. A block of the region follows its size, and is never reused.

use std::ffi::{c_int, c_void};
use std::mem::transmute;
use std::ptr;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};

use nix::errno::Errno;

use super::statics::Statics;
use crate::arch;

/// glibc serves whatever exceeds this.
const REGION_BYTES: usize = 64 << 20;

/// The alignment that `malloc` guarantees.
const ALIGNMENT: usize = 16;

static REGION: AtomicUsize = AtomicUsize::new(0);
static USED_BYTES: AtomicUsize = AtomicUsize::new(0);
static IS_SERVING: AtomicBool = AtomicBool::new(false);

/// The addresses of glibc's functions. A direct call would reach the replacement.
static CALLOC: AtomicUsize = AtomicUsize::new(0);
static MALLOC: AtomicUsize = AtomicUsize::new(0);
static POSIX_MEMALIGN: AtomicUsize = AtomicUsize::new(0);
static REALLOC: AtomicUsize = AtomicUsize::new(0);
static FREE: AtomicUsize = AtomicUsize::new(0);
static THREAD_ATEXIT: AtomicUsize = AtomicUsize::new(0);

type Block = *mut c_void;
type Malloc = unsafe extern "C" fn(usize) -> Block;
type Calloc = unsafe extern "C" fn(usize, usize) -> Block;
type PosixMemalign = unsafe extern "C" fn(*mut Block, usize, usize) -> c_int;
type Realloc = unsafe extern "C" fn(Block, usize) -> Block;
type Free = unsafe extern "C" fn(Block);
type ThreadAtexit = unsafe extern "C" fn(usize, usize, usize) -> c_int;

/// # Safety
///
/// Call this once, while no other thread allocates.
pub(super) unsafe fn start(statics: &Statics) -> nix::Result<()> {
    let replacements = [
        (c"malloc", &MALLOC, malloc as Malloc as usize),
        (c"calloc", &CALLOC, calloc as Calloc as usize),
        (c"posix_memalign", &POSIX_MEMALIGN, posix_memalign as PosixMemalign as usize),
        (c"realloc", &REALLOC, realloc as Realloc as usize),
        (c"free", &FREE, free as Free as usize),
        (c"__cxa_thread_atexit_impl", &THREAD_ATEXIT, thread_atexit as ThreadAtexit as usize),
    ];
    let (table, page) = (statics.relocated(), arch::page_bytes() as usize);
    let first_page = table.start / page * page;
    let protection = libc::PROT_READ | libc::PROT_WRITE;
    // SAFETY: the table consists of aligned words, and each replacement has the type of its original.
    unsafe {
        let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS;
        let region =
            Errno::result(libc::mmap(ptr::null_mut(), REGION_BYTES, protection, flags, -1, 0))?;
        REGION.store(region.expose_provenance(), Relaxed);
        Errno::result(libc::mprotect(first_page as Block, table.end - first_page, protection))?;
        for (name, original, replacement) in replacements {
            let address = libc::dlsym(libc::RTLD_DEFAULT, name.as_ptr()).expose_provenance();
            original.store(address, Relaxed);
            for word in table.clone().step_by(size_of::<usize>()).map(|word| word as *mut usize) {
                if word.read_volatile() == address {
                    word.write_volatile(replacement);
                }
            }
        }
    }
    IS_SERVING.store(true, Relaxed);
    Ok(())
}

/// Leaves further allocations to glibc. The region's blocks stay valid.
pub(super) fn stop() {
    IS_SERVING.store(false, Relaxed);
}

/// A zeroed block of the region, if that is in use and has room.
fn allocate(bytes: usize, alignment: usize) -> Option<Block> {
    if !IS_SERVING.load(Relaxed) || bytes.max(alignment) > REGION_BYTES {
        return None;
    }
    let alignment = alignment.max(ALIGNMENT);
    let span = size_of::<usize>() + alignment + bytes;
    let offset = USED_BYTES.fetch_add(span, Relaxed);
    if offset + span > REGION_BYTES {
        return None;
    }
    let block = (REGION.load(Relaxed) + offset + size_of::<usize>()).next_multiple_of(alignment);
    // SAFETY: the span has room for the size before the block.
    unsafe { (block as *mut usize).sub(1).write(bytes) };
    Some(block as Block)
}

fn is_in_region(block: Block) -> bool {
    block.addr().wrapping_sub(REGION.load(Relaxed)) < REGION_BYTES
}

unsafe extern "C" fn malloc(bytes: usize) -> Block {
    // SAFETY: `start` has stored the address of such a function.
    let original = || unsafe { transmute::<usize, Malloc>(MALLOC.load(Relaxed))(bytes) };
    allocate(bytes, ALIGNMENT).unwrap_or_else(original)
}

unsafe extern "C" fn calloc(count: usize, bytes: usize) -> Block {
    // SAFETY: as in `malloc`.
    let original = || unsafe { transmute::<usize, Calloc>(CALLOC.load(Relaxed))(count, bytes) };
    allocate(count.saturating_mul(bytes), ALIGNMENT).unwrap_or_else(original)
}

unsafe extern "C" fn posix_memalign(result: *mut Block, alignment: usize, bytes: usize) -> c_int {
    // SAFETY: as in `malloc`, and the caller passes a valid pointer.
    unsafe {
        let Some(block) = allocate(bytes, alignment) else {
            let original = transmute::<usize, PosixMemalign>(POSIX_MEMALIGN.load(Relaxed));
            return original(result, alignment, bytes);
        };
        result.write(block);
    }
    0
}

unsafe extern "C" fn realloc(block: Block, bytes: usize) -> Block {
    // SAFETY: as in `malloc`, and a block of the region follows its size.
    unsafe {
        if !is_in_region(block) {
            return transmute::<usize, Realloc>(REALLOC.load(Relaxed))(block, bytes);
        }
        let moved = malloc(bytes);
        if !moved.is_null() {
            moved.copy_from_nonoverlapping(block, block.cast::<usize>().sub(1).read().min(bytes));
        }
        moved
    }
}

unsafe extern "C" fn free(block: Block) {
    if !is_in_region(block) {
        // SAFETY: as in `malloc`, and the block is glibc's.
        unsafe { transmute::<usize, Free>(FREE.load(Relaxed))(block) };
    }
}

/// glibc would allocate a record of a thread-local's destructor. The main thread needs none, since it never ends.
unsafe extern "C" fn thread_atexit(destructor: usize, object: usize, library: usize) -> c_int {
    if IS_SERVING.load(Relaxed) {
        return 0;
    }
    // SAFETY: as in `malloc`.
    unsafe {
        transmute::<usize, ThreadAtexit>(THREAD_ATEXIT.load(Relaxed))(destructor, object, library)
    }
}

//! Files, folders and links: those of the host, on its simulated disk.
//!
//! What a host does not have, and what of the machine may be read from any host, is read there: `/usr`, `/proc`,
//! certificates, and what [`World::share`](holdover_engine::world::World::share) adds. Nothing is ever written there.

mod content;
mod folder;
mod lock;
mod memory;
mod name;
mod open;
mod refused;
mod stat;

use std::ffi::{CStr, c_char};
use std::io;

use holdover_engine::world::syscall::file::{HERE, is_shared};
use holdover_engine::world::syscall::{Answer, is_simulated};
use libc::{ENOENT, c_int};

use crate::stand_in::{about, fails, stand_in};
pub(crate) use lock::{is_about_locks, lock_range};
pub(crate) use memory::mremap;
pub(crate) use open::openat;

/// What becomes of a path that only the machine has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Use {
    /// It can be read there.
    Read,
    /// Nothing is changed there.
    Change,
}

/// Asks the host about a path. There is no answer where the real call has to be made.
///
/// # Safety
///
/// The path is a string that ends, or null.
unsafe fn ask<T>(
    from: c_int,
    path: *const c_char,
    used: Use,
    call: impl FnOnce(&[u8]) -> Answer<T>,
) -> Answer<T> {
    if path.is_null() {
        return None;
    }
    // SAFETY: the caller says so, and it is not null.
    let path = unsafe { CStr::from_ptr(path) }.to_bytes();
    if from != HERE && !is_simulated(from) && !path.starts_with(b"/") {
        return None; // It begins at a folder of the machine.
    }
    let answer = call(path)?;
    let is_missing = matches!(&answer, Err(error) if error.raw_os_error() == Some(ENOENT));
    if is_missing && used == Use::Read && is_shared(path) { None } else { Some(answer) }
}

fn error(code: c_int) -> io::Error {
    io::Error::from_raw_os_error(code)
}

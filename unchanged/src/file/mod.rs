//! Files, directories and links on the host's simulated disk.
//!
//! A shared path that the host lacks is read from the real machine: `/usr`, `/proc`, certificates, and any path passed
//! to [`World::share`](holdover_engine::world::World::share). Nothing is written there.

mod content;
mod directory;
mod lock;
mod memory;
mod name;
mod open;
mod refused;
mod stat;

use std::ffi::{CStr, OsStr, c_char};
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::file::{HERE, is_shared, serve_delay, stat_at};
use holdover_engine::world::syscall::{Answer, is_simulated};
use libc::{ENOENT, c_int};

use crate::stand_in::{fail_with, if_simulated, stand_in};
pub(crate) use lock::{is_lock_command, lock_range};
pub(crate) use memory::mremap;
pub(crate) use open::openat;

/// The treatment of a shared path that the host lacks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum SharedPath {
    /// The real file is read.
    Read,
    /// The call targets the real file, so it is not simulated and the guard blocks it.
    Change,
    /// The path does not exist. This lets `create_dir_all` shadow a shared directory on the host's disk.
    HostOnly,
}

/// Runs `call` on a path. Returns `None` if the real call must be made.
///
/// # Safety
///
/// `path` must be a C string or null.
unsafe fn with_path<T>(
    from: c_int,
    path: *const c_char,
    shared: SharedPath,
    call: impl FnOnce(&[u8]) -> Answer<T>,
) -> Answer<T> {
    if path.is_null() {
        return None;
    }
    // SAFETY: `path` is not null, so it is a C string.
    let path = unsafe { CStr::from_ptr(path) }.to_bytes();
    if from != HERE && !is_simulated(from) && !path.starts_with(b"/") {
        return None; // The path is relative to a real directory.
    }
    let answer = call(path)?;
    let is_missing = matches!(&answer, Err(error) if error.raw_os_error() == Some(ENOENT));
    let is_real = is_missing
        && is_shared(path)
        && match shared {
            SharedPath::Read => true,
            SharedPath::Change => would_change_real_file(Path::new(OsStr::from_bytes(path))),
            SharedPath::HostOnly => false,
        };
    (!is_real).then_some(answer)
}

/// Whether a shared path that the host lacks names a real file, or a new file in a directory that only the machine has.
fn would_change_real_file(path: &Path) -> bool {
    // Libraries probe these, for example `/dev/tty`, and cope with their absence.
    if ["/dev", "/proc", "/sys"].iter().any(|special| path.starts_with(special)) {
        return false;
    }
    let is_real = |path: &Path| machine::natively(|| path.symlink_metadata().is_ok());
    let is_on_disk =
        |path: &Path| matches!(stat_at(HERE, path.as_os_str().as_bytes(), true), Some(Ok(_)));
    is_real(path) || path.parent().is_some_and(|parent| is_real(parent) && !is_on_disk(parent))
}

fn error(code: c_int) -> io::Error {
    io::Error::from_raw_os_error(code)
}

/// Returns the result of a write or sync once a slow disk has completed it.
pub(crate) fn delayed<T>(answer: Answer<T>) -> Answer<T> {
    serve_delay();
    answer
}
